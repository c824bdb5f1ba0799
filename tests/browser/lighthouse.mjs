// Runs Lighthouse (mobile: simulated slow 4G, processor four times slower) on pages of a local server.
// Standard input: {"chrome": path, "pages": [{"name", "url", "cookie"}], "attempts": n}.
// Standard output: a line of JSON for each page and attempt: scores from 0 to 100, and what took from them.
import { launch } from "chrome-launcher";
import lighthouse from "lighthouse";

const CATEGORIES = ["performance", "accessibility", "best-practices"];
// Chromium's sandbox does not start as root.
const SANDBOX_FLAGS = process.geteuid() === 0 ? ["--no-sandbox"] : [];

let given = "";
for await (const chunk of process.stdin) given += chunk;
const { chrome: chromePath, pages, attempts } = JSON.parse(given);

for (let attempt = 1; attempt <= attempts; attempt++) {
  for (const { name, url, cookie } of pages) {
    // A browser of its own for each, or a cookie of the page before would stand beside the one that is sent.
    const chrome = await launch({
      chromePath,
      chromeFlags: ["--headless", ...SANDBOX_FLAGS, "--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-first-run"],
      logLevel: "silent",
    });
    try {
      const options = { port: chrome.port, onlyCategories: CATEGORIES, logLevel: "silent", output: "json" };
      if (cookie) options.extraHeaders = { Cookie: cookie };
      const { lhr } = await lighthouse(url, options);
      const scores = Object.fromEntries(CATEGORIES.map((id) => [id, Math.round((lhr.categories[id].score ?? 0) * 100)]));
      console.log(JSON.stringify({ name, attempt, scores, at: lhr.finalDisplayedUrl, error: lhr.runtimeError?.message ?? "", lacks: lacks(lhr), times: times(lhr) }));
    } finally {
      chrome.kill();
    }
  }
}

// The audits that count in a category and are not fully passed, with what Lighthouse shows for them.
function lacks(lhr) {
  const found = [];
  for (const id of CATEGORIES) {
    for (const { id: audit, weight } of lhr.categories[id].auditRefs) {
      const { score, title, displayValue } = lhr.audits[audit];
      if (weight > 0 && score !== null && score < 0.9) found.push(`${title}${displayValue ? ` (${displayValue})` : ""}`);
    }
  }
  return found;
}

// Milliseconds until something, the largest thing, and all can be seen and used; blocked in between; layout shift.
function times(lhr) {
  const value = (id) => Math.round(lhr.audits[id].numericValue ?? 0);
  return {
    fcp: value("first-contentful-paint"),
    lcp: value("largest-contentful-paint"),
    tbt: value("total-blocking-time"),
    cls: lhr.audits["cumulative-layout-shift"].numericValue ?? 0,
  };
}
