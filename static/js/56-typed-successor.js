// Typing a successor's details selects the option that they belong to.
document.querySelector("fieldset#successor")?.addEventListener("input", ({ target }) => {
  const option = target.closest(".choice-more")?.previousElementSibling.querySelector("input");
  if (option && target.value) option.checked = true;
});
