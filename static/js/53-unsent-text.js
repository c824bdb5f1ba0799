// Ask before leaving a page with text that the server does not have: typed within `data-guards-text`, or
// carried by a page marked `data-unsent`, such as signing in after an expired session.
let submitted = null;

// A rich-text field, which has a language, starts with the letter's wording. The others start empty.
const isEdited = (field) => field.value.trim() !== (field.lang ? field.defaultValue.trim() : "");

window.addEventListener("submit", (event) => {
  if (!event.defaultPrevented && event.target.method !== "dialog") submitted = event.target;
});
window.addEventListener("beforeunload", (event) => {
  const fields = [...document.querySelectorAll("[data-guards-text] :is(textarea, [name$=_document])")];
  const losesText = fields.some((field) => field.form !== submitted && isEdited(field));
  if (losesText || (!submitted && document.querySelector("[data-unsent]"))) event.preventDefault();
  submitted = null;
});
