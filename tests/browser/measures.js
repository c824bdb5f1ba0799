// What is measured on the page that is open. Evaluated by the tests, never part of a page.
({
  // Sum of all layout shifts since the page began, as Chromium reports them (CLS without its time windows).
  shifts: () =>
    new Promise((resolve) => {
      const seen = [];
      const take = (entries) => {
        for (const one of entries) {
          seen.push({ value: one.value, what: one.sources.map((s) => (s.node ? window.rensho.name(s.node) : "?")) });
        }
      };
      const observer = new PerformanceObserver((list) => take(list.getEntries()));
      observer.observe({ type: "layout-shift", buffered: true });
      setTimeout(() => {
        take(observer.takeRecords());
        observer.disconnect();
        resolve(seen);
      }, 40);
    }),

  // How a person would point at an element: tag, id, classes, and the beginning of its text.
  name: (node) => {
    const one = node.nodeType === Node.TEXT_NODE ? node.parentElement : node;
    const classes = [...one.classList].map((c) => "." + c).join("");
    const text = (one.textContent || "").trim().replace(/\s+/g, " ").slice(0, 30);
    return `${one.localName}${one.id ? "#" + one.id : ""}${classes}${text ? ` “${text}”` : ""}`;
  },

  // Elements that are made of the same as two of their siblings before them, whatever they say.
  repeats: () => {
    const found = [];
    const kinds = new Map();
    const kindOf = (one) => {
      const parts = [...one.children].map(kindOf);
      const times = new Map();
      parts.forEach((kind, place) => {
        times.set(kind, (times.get(kind) ?? 0) + 1);
        if (times.get(kind) > 2) found.push(one.children[place]);
      });
      const states = one.getAttributeNames().filter((name) => name !== "id").sort();
      const made = [one.localName, one.getAttribute("class"), states, parts].join("|");
      if (!kinds.has(made)) kinds.set(made, kinds.size);
      return kinds.get(made);
    };
    kindOf(document.body);
    return found;
  },

  // How many pixels the document is wider than the window, and what reaches out furthest.
  sideways: () => {
    const root = document.documentElement;
    const over = root.scrollWidth - root.clientWidth;
    if (over <= 0) return null;
    let worst = null;
    let right = root.clientWidth + 0.5;
    for (const one of document.body.querySelectorAll("*")) {
      const edge = one.getBoundingClientRect().right;
      if (edge > right && !window.rensho.scrolls(one.parentElement)) [worst, right] = [one, edge];
    }
    return `${over} px: ${worst ? window.rensho.name(worst) : "?"}`;
  },

  // Whether something around it can be scrolled sideways or cuts it off.
  scrolls: (one) => {
    for (; one && one !== document.body; one = one.parentElement) {
      if (getComputedStyle(one).overflowX !== "visible") return true;
    }
    return false;
  },

  // Elements whose text is cut off: more of it than fits, and no way to scroll there.
  clipped: () => {
    const found = [];
    for (const one of document.body.querySelectorAll("*")) {
      const style = getComputedStyle(one);
      const cuts = (value) => value === "hidden" || value === "clip";
      if (!cuts(style.overflowX) && !cuts(style.overflowY)) continue;
      if (!one.checkVisibility({ visibilityProperty: true }) || !one.textContent.trim()) continue;
      const box = one.getBoundingClientRect();
      if (box.width <= 2 || box.height <= 2 || style.clipPath !== "none" || style.clip !== "auto") continue; // for screen readers only
      if (style.textOverflow === "ellipsis" && window.rensho.toldInFull(one)) continue;
      const wide = cuts(style.overflowX) && one.scrollWidth > one.clientWidth + 1;
      const high = cuts(style.overflowY) && one.scrollHeight > one.clientHeight + 1;
      if (wide || high) found.push(window.rensho.name(one));
    }
    for (const one of document.body.querySelectorAll("button, select, .btn, input[type=submit]")) {
      if (!one.checkVisibility({ visibilityProperty: true }) || one.clientWidth <= 2) continue;
      if (one.localName !== "select" && one.scrollWidth > one.clientWidth + 1) found.push(window.rensho.name(one));
    }
    return found;
  },

  // Whether what a summary shortens stands in full in what it unfolds.
  toldInFull: (one) => {
    const summary = one.closest("summary");
    if (!summary) return false;
    const rest = [...summary.parentElement.children].filter((part) => part !== summary).map((part) => part.textContent).join(" ");
    return [...one.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE).every((node) => rest.includes(node.data.trim()));
  },

  // Pairs of texts of different elements that lie on one another.
  overlaps: () => {
    const lines = [];
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    const range = document.createRange();
    for (let node = walker.nextNode(); node; node = walker.nextNode()) {
      if (!node.data.trim()) continue;
      const holder = node.parentElement;
      if (["OPTION", "SCRIPT", "TEXTAREA", "TITLE", "DESC"].includes(holder.tagName.toUpperCase())) continue;
      if (!holder.checkVisibility({ visibilityProperty: true, opacityProperty: true })) continue;
      // In a picture the size is in the picture's own units, which a small screen scales down.
      const size = parseFloat(getComputedStyle(holder).fontSize) * (holder.getScreenCTM?.()?.d ?? 1);
      range.selectNodeContents(node);
      const frame = window.rensho.frame(holder);
      for (const rect of range.getClientRects()) {
        // A line's box is higher than its letters: their middle is what must be free.
        const middle = (rect.top + rect.bottom) / 2;
        const line = { node, left: Math.max(rect.left, frame.left), right: Math.min(rect.right, frame.right), top: Math.max(middle - size * 0.3, frame.top), bottom: Math.min(middle + size * 0.3, frame.bottom) };
        if (line.right - line.left > 2 && line.bottom - line.top > 2) lines.push(line);
      }
    }
    lines.sort((a, b) => a.top - b.top);
    const found = [];
    for (let i = 0; i < lines.length && found.length < 5; i++) {
      const a = lines[i];
      for (let j = i + 1; j < lines.length && lines[j].top < a.bottom - 2; j++) {
        const b = lines[j];
        if (a.node === b.node) continue;
        if (Math.min(a.right, b.right) - Math.max(a.left, b.left) > 2 && Math.min(a.bottom, b.bottom) - b.top > 2) {
          found.push(`${window.rensho.name(a.node)} and ${window.rensho.name(b.node)}`);
          break;
        }
      }
    }
    return found;
  },

  // The part of the page in which an element can be seen: what its scrolling or cutting surroundings leave of it.
  frame: (one) => {
    const frame = { left: -1e6, right: 1e6, top: -1e6, bottom: 1e6 };
    for (; one && one !== document.body; one = one.parentElement) {
      if (getComputedStyle(one).overflow === "visible") continue;
      const box = one.getBoundingClientRect();
      frame.left = Math.max(frame.left, box.left);
      frame.right = Math.min(frame.right, box.right);
      frame.top = Math.max(frame.top, box.top);
      frame.bottom = Math.min(frame.bottom, box.bottom);
    }
    return frame;
  },
});
