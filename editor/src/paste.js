// Paste from other programs. The server reduces the clipboard to the document model and reports what it drops.
import { Fragment, Slice } from "prosemirror-model";
import { Selection } from "prosemirror-state";
import { isFlow } from "./commands.js";
import { element, labels, pasteUrl } from "./labels.js";
import { schema } from "./schema.js";

// The clipboard's plain text can include comments and deleted or hidden text, with nothing to mark them.
const PRIVATE_MARKUP = /msocom|msoDel|mso-element:\s*comment|mso-hide|TextDeletion|#cmnt|line-through|display:\s*none|visibility:\s*(hidden|collapse)|<(del|s|strike|comment)[\s>]|<[^<>]*\shidden[\s=>]/i;

/** Return form data with the hidden fields of `form` that `keep` accepts. */
export function copyHiddenFields(form, keep = (name) => name === "csrf_token" || name === "acting_seat") {
  const fields = [...form.querySelectorAll("input[type=hidden]")].filter((field) => keep(field.name));
  const data = new FormData();
  for (const field of fields) data.append(field.name, field.value);
  return data;
}

function showNotices(target, notices) {
  const items = notices.map(({ message, examples = [] }) =>
    element("li", {}, message, ...examples.flatMap((text) => [" ", element("q", {}, text)])));
  const note = element("div", { class: "note note-wait" }, element("p", {}, element("strong", {}, labels.losses)), element("ul", {}, ...items));
  target.replaceChildren(...(items.length ? [note] : []));
}

/** Return whether a paste would leave none of the letter's current text. */
function replacesLetter({ doc, tr }) {
  return doc.type !== schema.nodes.note && !tr.deleteSelection().doc.textContent.trim();
}

/** Add `notices` to the field in which New letter submits them. Other forms have no such field. */
function recordNotices(form, notices, discardEarlier) {
  const field = form.elements.paste_notices;
  if (!field) return;
  const pairs = new URLSearchParams(discardEarlier ? "" : field.value);
  for (const { code, examples } of notices) {
    for (const text of examples.length ? examples : [""]) pairs.append(code, text);
  }
  field.value = pairs.toString();
}

/** Return the pasted blocks as lines, for a place that holds no blocks. */
function toInlineSlice(content, parent) {
  const { hard_break: lineBreak } = schema.nodes;
  const isPlain = !parent.type.contentMatch.matchType(lineBreak);
  const inline = [];
  content.descendants((block) => {
    if (!block.isTextblock) return true;
    if (inline.length) inline.push(isPlain ? schema.text(" ") : lineBreak.create());
    block.forEach((node) => {
      const noteText = node.attrs.content?.map((part) => part.text ?? " ").join("");
      const fits = parent.type.contentMatch.matchType(node.type);
      inline.push(fits ? node.mark(isPlain ? [] : node.marks) : schema.text(noteText ? ` (${noteText})` : " "));
    });
    return false;
  });
  return new Slice(Fragment.from(inline), 0, 0);
}

/** Give the converted `nodes` the spaces around the clipboard's `text`, which the server trims. */
function restoreOuterSpaces(nodes, text) {
  const toSpace = (char) => (/[^\S\r\n]/.test(char) ? [{ type: "text", text: char === "\u3000" ? char : " " }] : []);
  if (nodes[0]?.type === "paragraph") nodes[0].content?.unshift(...toSpace(text.slice(0, 1)));
  if (nodes.at(-1)?.type === "paragraph") nodes.at(-1).content?.push(...toSpace(text.slice(-1)));
  return nodes;
}

function insertNodes(view, json) {
  if (!json.length) return;
  const content = Fragment.fromJSON(schema, json);
  const { $from } = view.state.selection;
  const takesBlocks = $from.parent.type === schema.nodes.paragraph && isFlow($from.node(-1));
  const isOpen = (node) => Number(node.type === schema.nodes.paragraph);
  const slice = takesBlocks || !$from.parent.isTextblock
    ? new Slice(content, isOpen(content.firstChild), isOpen(content.lastChild))
    : toInlineSlice(content, $from.parent);
  view.dispatch(view.state.tr.replaceSelection(slice).scrollIntoView());
}

/** Return the editor properties for pasting and dropping. Notices are shown in `status`. */
export function createPasteProps(form, status) {
  function pastePlainText(view, html, text, notices = []) {
    if (PRIVATE_MARKUP.test(html)) return showNotices(status, [{ message: labels.paste_rejected }]);
    insertNodes(view, text.split(/[\r\n]+/).filter(Boolean).map((line) => ({ type: "paragraph", content: [{ type: "text", text: line }] })));
    showNotices(status, notices);
  }

  async function convert(view, html, text) {
    const body = copyHiddenFields(form);
    body.append(html ? "html" : "text", html || text);
    form.setAttribute("aria-busy", "true");
    let error = labels.paste_failed;
    try {
      const result = await (await fetch(pasteUrl, { method: "POST", body })).json();
      error = result.error ?? error;
      const isReplacement = result.nodes.length > 0 && replacesLetter(view.state);
      insertNodes(view, restoreOuterSpaces(result.nodes, text));
      recordNotices(form, result.notices, isReplacement);
      showNotices(status, result.notices);
    } catch {
      pastePlainText(view, html, text, [{ message: error }]);
    } finally {
      form.removeAttribute("aria-busy");
    }
  }

  function paste(view, event) {
    const [html, text] = ["text/html", "text/plain"].map((type) => (event.clipboardData ?? event.dataTransfer).getData(type));
    if (html.includes("data-pm-slice") || !(html || text.includes("\n"))) return false;
    event.preventDefault();
    const target = event.type === "drop" && view.posAtCoords({ left: event.clientX, top: event.clientY });
    if (target) view.dispatch(view.state.tr.setSelection(Selection.near(view.state.doc.resolve(target.pos))));
    if (pasteUrl && form) convert(view, html, text);
    else pastePlainText(view, html, text);
    return true;
  }

  // Handled before ProseMirror parses the clipboard, whose inline styles would violate the page's CSP.
  return { handleDOMEvents: { paste, drop: (view, event) => !view.dragging && paste(view, event) } };
}
