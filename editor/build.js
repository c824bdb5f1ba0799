// Bundle the editor into static/editor, with the licence of every package that it includes.
import { readFileSync, writeFileSync } from "node:fs";
import { build } from "esbuild";

const outdir = "../static/editor";
const { metafile } = await build({
  entryPoints: [{ in: "src/main.js", out: "editor" }, { in: "src/editor.css", out: "editor" }],
  outdir,
  bundle: true,
  minify: true,
  metafile: true,
  target: "es2022",
  banner: { js: "/* Built by `make editor`. Third-party licences: LICENSES.txt */" },
});

const names = Object.keys(metafile.inputs).flatMap((path) => path.match(/^node_modules\/([^/]+)/)?.[1] ?? []);
const notices = [...new Set(names)].sort().map((name) => {
  const read = (file) => readFileSync(`node_modules/${name}/${file}`, "utf8");
  const { version, license } = JSON.parse(read("package.json"));
  return `${name} ${version} (${license})\n\n${read("LICENSE").trim()}\n`;
});
writeFileSync(`${outdir}/LICENSES.txt`, notices.join(`\n${"-".repeat(80)}\n\n`));
