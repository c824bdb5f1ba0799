// Decline opens the reason box at once. Without this script, the server responds with the box open.

document.addEventListener("click", (event) => {
  const form = event.target.closest?.(".signing [name=do][value=decline]")?.form;
  if (!form) return;
  event.preventDefault();
  form.querySelector("[name=decision][value=decline]").checked = true;
  const reason = form.elements.reason;
  for (let part = reason.closest("details"); part; part = part.parentElement.closest("details")) part.open = true;
  reason.focus();
});
