// Offer a checkbox about an image only while the chosen file is one that a letter can print.
for (const choice of document.querySelectorAll("[data-if-image]")) {
  const input = document.getElementById(choice.dataset.ifImage);
  const update = () => {
    // The type of a file that the server kept is unknown here.
    const isKept = document.getElementById(`${input.id}-kept-1`)?.checked;
    choice.hidden = !isKept && !/^image\/(png|jpeg|webp|gif)$/.test(input.files[0]?.type);
  };
  input.addEventListener("change", () => {
    update();
    // A box that nobody can see must not suppress a separately chosen image.
    if (choice.hidden) choice.querySelector("input").checked = true;
  });
  update();
}
