// Pictures of a PDF's pages: retry while the renderer is busy, and continue a preview of unknown length.
const MAX_PICTURE_ATTEMPTS = 10;

function appendNextPage(picture) {
  if (picture.nextElementSibling) return;
  const url = new URL(picture.src);
  const number = Number(url.searchParams.get("page")) + 1;
  url.searchParams.set("page", number);
  const next = picture.cloneNode();
  delete next.dataset.attempts;
  next.src = url;
  next.alt = picture.dataset.nextAlt.replace("#", number);
  picture.after(next);
}

// Browsers load lazy images several screens ahead, which would render pages that nobody looks at.
const previewObserver = new IntersectionObserver((entries) => {
  for (const entry of entries) if (entry.isIntersecting) appendNextPage(entry.target);
});

async function recoverPicture(picture) {
  const attempts = Number(picture.dataset.attempts ?? 0) + 1;
  picture.dataset.attempts = attempts;
  // An image's error event does not give the status.
  const { status } = await fetch(picture.src, { method: "HEAD" }).catch(() => ({ status: 429 }));
  if (status === 204) {
    picture.remove();
  } else if ([200, 429].includes(status) && attempts < MAX_PICTURE_ATTEMPTS) {
    setTimeout(() => picture.setAttribute("src", picture.src), attempts * 500);
  } else {
    picture.closest(".pdf-letter")?.querySelector("details")?.setAttribute("open", "");
  }
}

function handlePicture(picture) {
  if (!picture.matches?.(".page-picture") || !picture.complete) return;
  if (!picture.naturalWidth) recoverPicture(picture);
  else if (picture.dataset.nextAlt) previewObserver.observe(picture);
}

for (const type of ["load", "error"]) document.addEventListener(type, (event) => handlePicture(event.target), true);
document.querySelectorAll(".page-picture").forEach(handlePicture);
