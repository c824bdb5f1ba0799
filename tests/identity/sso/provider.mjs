// The certified provider, with four people; they sign in by their name alone. Ports and addresses come as arguments.
import Provider from "oidc-provider";

const [port, client, secret, redirect] = process.argv.slice(2);
const people = {
  mina: { email: "mina@mizuki.example", email_verified: true, name: "水城 美奈" },
  mallory: { email: "mina2@elsewhere.example", email_verified: true, name: "Mallory" },
  aya: { email: "aya@mizuki.example", email_verified: true, name: "水城 彩" },
  una: { email: "una@mizuki.example", email_verified: false, name: "Una" },
};
const op = new Provider(`http://localhost:${port}`, {
  clients: [{ client_id: client, client_secret: secret, redirect_uris: [redirect], response_types: ["code"], grant_types: ["authorization_code"] }],
  pkce: { required: () => true },
  conformIdTokenClaims: true, // addresses are in userinfo only
  claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["name"] },
  features: { devInteractions: { enabled: true } },
  findAccount: (_ctx, id) => ({ accountId: id, claims: () => ({ sub: id, ...people[id] }) }),
  cookies: { keys: ["for tests only"] },
});
op.listen(Number(port), "localhost", () => console.log("up"));
