// A code works once. A second tap would abandon the request that used it, and show "The code is incorrect".
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!form.elements.email_code) return;
  if (Date.now() - Number(form.dataset.sentAt) < 10000) event.preventDefault();
  else form.dataset.sentAt = Date.now();
});
