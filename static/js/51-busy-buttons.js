// Show that a pressed button is working, and ignore a second press. Disabling it would drop its value.
// A browser does not report a download, and some do not report Stop. So other buttons always work, and the
// mark expires: quickly for a GET, another tab or a button with `data-download`, which keep the page.
const BRIEF_MS = 1000;
const LONGEST_MS = window.navigation ? 30_000 : 10_000;
const ANNOUNCE_MS = 300;

const status = document.createElement("p");
status.className = "unseen";
status.setAttribute("role", "status");
document.body.append(status);
let press = null;

function release() {
  press?.timers.forEach((timer) => clearTimeout(timer));
  press?.button.removeAttribute("aria-busy");
  status.textContent = "";
  press = null;
}

// On some pages the Enter key presses a hidden button, which stands for the form's primary one.
function findButton({ target: form, submitter }) {
  if (submitter && !submitter.hasAttribute("aria-hidden")) return submitter;
  const isPrimary = (field) => field.matches("[type=submit].btn:not(.btn-secondary, .btn-danger)");
  return [...form.elements].find(isPrimary) ?? submitter ?? form;
}

// This runs before the other scripts, so that they never see a repeat.
window.addEventListener("submit", (event) => {
  if (press?.button !== findButton(event)) return;
  event.preventDefault();
  event.stopImmediatePropagation();
}, { capture: true });

// This runs after them, because they may cancel the submission or send it themselves.
window.addEventListener("submit", (event) => {
  const form = event.target;
  const button = findButton(event);
  const read = (name) => (button.getAttribute(`form${name}`) ?? form.getAttribute(name))?.toLowerCase();
  if (event.defaultPrevented || read("method") === "dialog") return;
  release();
  const keepsPage = read("method") !== "post" || read("target") || button.hasAttribute("data-download");
  button.setAttribute("aria-busy", "true");
  press = {
    button,
    form,
    timers: [
      setTimeout(() => (status.textContent = document.body.dataset.busyText ?? ""), ANNOUNCE_MS),
      setTimeout(release, keepsPage ? BRIEF_MS : LONGEST_MS),
    ],
  };
});

// A changed form is not a repeat.
document.addEventListener("input", (event) => {
  if (press && (event.target.form === press.form || press.form.contains(event.target))) release();
});

// The user may answer "Leave site?" by staying. The timer runs once every script has had its turn.
window.addEventListener("beforeunload", (event) => setTimeout(() => event.defaultPrevented && release()));

// Back can restore the page as it was left.
window.addEventListener("pageshow", (event) => event.persisted && release());

// Stop. A later press also aborts the navigation, and must keep its own mark.
window.navigation?.addEventListener("navigate", ({ signal }) => {
  const cause = press;
  signal.addEventListener("abort", () => press === cause && release());
});
document.addEventListener("keydown", (event) => event.key === "Escape" && release());
