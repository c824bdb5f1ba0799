// Put the ID of a form that starts a draft in its history entry. Back then requests the page with GET, and
// the server leads to the draft (portal/web/submissions/resume.py).
document.addEventListener("submit", (event) => {
  if (!event.target.querySelector("[data-starts-draft]")) return;
  const url = new URL(location.href);
  url.searchParams.set("form_id", event.target.elements.form_id.value);
  history.replaceState(null, "", url);
});
