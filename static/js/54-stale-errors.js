// A form that is answered with a file keeps its page, so the errors of an earlier attempt would stay.
// If this attempt fails too, the server sends a new page.
document.addEventListener("submit", ({ target: form }) => {
  if (!form.hasAttribute("data-clears-errors")) return;
  document.querySelectorAll(".note-bad[role=alert], .field-bad .error").forEach((error) => error.remove());
  form.querySelectorAll(".field-bad").forEach((field) => field.classList.remove("field-bad"));
  form.querySelectorAll("[aria-invalid]").forEach((input) => input.removeAttribute("aria-invalid"));
});

// The page also stays after a download that needed passwords. Clear them once the browser has read the form.
window.addEventListener("submit", ({ target: form, defaultPrevented }) => {
  const note = form.querySelector("[data-download-note]");
  if (!note || defaultPrevented) return;
  note.hidden = false;
  setTimeout(() => form.reset());
});
