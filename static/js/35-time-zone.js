// Preselect the browser's time zone on the setup page, if it is one of the options.
const select = document.querySelector("[data-detect-zone] select");
if (select) {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  if ([...select.options].some((option) => option.value === zone)) select.value = zone;
}
