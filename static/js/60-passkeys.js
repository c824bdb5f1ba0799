// Passkeys: a button asks the portal for a challenge and the browser for its answer, which the form then sends.
const bytes = (text) =>
  Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (one) => one.charCodeAt(0));
const text = (buffer) =>
  btoa(String.fromCharCode(...new Uint8Array(buffer))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=+$/, "");

function readable(options) {
  const known = (list) => (list || []).map((one) => ({ ...one, id: bytes(one.id) }));
  options.challenge = bytes(options.challenge);
  if (options.user) options.user.id = bytes(options.user.id);
  if (options.excludeCredentials) options.excludeCredentials = known(options.excludeCredentials);
  if (options.allowCredentials) options.allowCredentials = known(options.allowCredentials);
  return options;
}

function sendable(found) {
  const parts = ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"];
  const response = Object.fromEntries(
    parts.filter((name) => found.response[name]).map((name) => [name, text(found.response[name])])
  );
  if (found.response.getTransports) response.transports = found.response.getTransports();
  return JSON.stringify({
    id: found.id, rawId: text(found.rawId), type: found.type, response, clientExtensionResults: {},
    authenticatorAttachment: found.authenticatorAttachment,
  });
}

async function options(place) {
  const body = new URLSearchParams({ for: place.dataset.for, about: place.dataset.about, step: place.dataset.step });
  const form = place.closest("form");
  body.set("csrf_token", form.elements.csrf_token.value);
  for (const name of (place.dataset.typed || "").split(" ").filter(Boolean)) {
    body.append("typed", name);
    for (const value of new FormData(form).getAll(name)) body.append(`typed-${name}`, value);
  }
  const answer = await fetch(place.dataset.options, {
    method: "POST", body, headers: { Accept: "application/problem+json" },
  });
  const said = await answer.json();
  if (!answer.ok) throw new Error(said.title);
  return readable(said);
}

function give(place, found) {
  place.querySelector("input").value = sendable(found);
  const buttons = place.closest("form").querySelectorAll("button[type=submit]");
  // Safari 15 has no requestSubmit().
  document.querySelector("[data-unsent]")?.removeAttribute("data-unsent"); // submit() fires no event.
  if (buttons.length === 0) place.closest("form").submit();
  else if (buttons.length === 1) buttons[0].click();
  else place.querySelector("[role=status]").textContent = place.dataset.done;
}

async function begin(place) {
  const status = place.querySelector("[role=status]");
  status.textContent = "";
  if (!place.closest("form").reportValidity()) return;
  let publicKey;
  try {
    publicKey = await options(place);
  } catch (error) {
    status.textContent = error.message || place.dataset.failed;
    return;
  }
  try {
    waiting?.abort();
    give(place, await navigator.credentials[place.dataset.passkey]({ publicKey }));
  } catch (error) {
    status.textContent = error.name === "InvalidStateError" ? place.dataset.known : place.dataset.failed;
  }
}

// While the address is typed, the browser offers the passkeys that it has (conditional UI).
let waiting, begun = 0;
async function suggest(place) {
  if (!window.PublicKeyCredential?.isConditionalMediationAvailable || Date.now() - begun < 240_000) return;
  if (!(await PublicKeyCredential.isConditionalMediationAvailable())) return;
  begun = Date.now();
  waiting?.abort();
  waiting = new AbortController();
  try {
    const publicKey = await options(place);
    give(place, await navigator.credentials.get({ publicKey, mediation: "conditional", signal: waiting.signal }));
  } catch {
    // Nothing was chosen; the button and the password are still there.
  }
}

for (const place of document.querySelectorAll("[data-passkey]")) {
  const button = place.querySelector("button");
  if (!window.PublicKeyCredential) {
    place.querySelector("[role=status]").textContent = place.dataset.none;
    button.remove();
    continue;
  }
  button.hidden = false;
  button.addEventListener("click", () => begin(place));
  const field = place.dataset.suggests && document.getElementById(place.dataset.suggests);
  if (field) field.addEventListener("focus", () => suggest(place));
}
