// Ask before leaving a page with text that the server does not have: typed within `data-guards-text`, or
// carried by a page marked `data-unsent`, such as signing in after an expired session.
let submitted = null;

// A rich-text field, which has a language, starts with the letter's wording. The others start empty.
const isEdited = (field) => field.value.trim() !== (field.lang ? field.defaultValue.trim() : "");
const listEdited = (root) => [...root.querySelectorAll("[data-guards-text] :is(textarea, [name$=_document])")].filter(isEdited);
const isSent = (form) => form === submitted || (form.dataset.proposal && submitted?.dataset.proposal);

// A paragraph has a proposal form for each language. Submitting one sends all that were filled in.
const proposals = [...document.querySelectorAll("form[data-proposal]")];
for (const form of proposals) {
  form.addEventListener("formdata", ({ formData }) => {
    for (const other of proposals) {
      const isFilled = listEdited(other).length || "edited" in other.dataset || other.querySelector("[value=remove]:checked");
      if (other === form || !isFilled) continue;
      for (const field of other.querySelectorAll(`[name^="${other.dataset.proposal}-"]`)) {
        if (field.type !== "radio" || field.checked) formData.set(field.name, field.value);
      }
    }
  });
}

// A form marked `data-guards-changes` is unsent once any field changes. A dropped file causes no input event.
for (const form of document.querySelectorAll("form[data-guards-changes]")) {
  for (const type of ["input", "change"]) form.addEventListener(type, () => form.toggleAttribute("data-unsent", true));
}

window.addEventListener("submit", (event) => {
  if (!event.defaultPrevented && event.target.method !== "dialog") submitted = event.target;
});
window.addEventListener("beforeunload", (event) => {
  const losesText = listEdited(document).some((field) => !isSent(field.form));
  if (losesText || (!submitted && document.querySelector("[data-unsent]"))) event.preventDefault();
  submitted = null;
});

document.querySelector("form[data-resumes] button[type=submit]")?.click();
