// Checks the style sheets and scripts against browser data. docs/deployment.md states the supported browsers.
import css from "@eslint/css";
import compat from "eslint-plugin-compat";

const BROWSERS = ["safari 15.4", "ios_saf 15.4", "chrome 105", "firefox 121", "samsung 20"];

// What every browser had by the end of 2021 needs no entry. Add a newer feature only for one of these reasons.
const inEverySupportedBrowser = {
  selectors: ["has", "focus-visible", "backdrop"],
  properties: ["accent-color", "appearance", "color-scheme", "font-synthesis", "outline", "rotate", "scale", "text-emphasis"],
  values: { "overflow-wrap": ["anywhere"], "background-color": ["revert-layer"], float: ["inline-start"] },
};
// A page works without these. Without container queries, for example, the signing page has one column.
const optional = {
  atRules: ["container", "page"],
  media: ["forced-colors", "prefers-contrast", "scripting"],
  selectors: ["details-content", "dir"],
  properties: [
    "box-decoration-break", "container-type", "content-visibility", "forced-color-adjust", "paint-order", "print-color-adjust",
    "resize", "scroll-behavior", "text-size-adjust", "text-spacing-trim", "text-wrap", "user-select",
  ],
  values: { "break-after": ["avoid"], "word-break": ["auto-phrase"] },
};

export default [
  {
    files: ["static/**/*.css"],
    language: "css/css",
    plugins: { css },
    rules: {
      "css/use-baseline": ["error", {
        available: 2021,
        allowAtRules: optional.atRules,
        allowMediaConditions: optional.media,
        allowSelectors: [...inEverySupportedBrowser.selectors, ...optional.selectors],
        allowProperties: [...inEverySupportedBrowser.properties, ...optional.properties],
        allowPropertyValues: { ...inEverySupportedBrowser.values, ...optional.values },
      }],
    },
  },
  {
    files: ["static/**/*.js"],
    languageOptions: { ecmaVersion: 2022 },
    plugins: { compat },
    // htmx tests for the Navigation API before it uses it.
    settings: { browsers: BROWSERS, lintAllEsApis: true, polyfills: ["Navigation", "navigation"] },
    rules: {
      "compat/compat": "error",
      // The part of ECMAScript 2022 that Safari 15 cannot parse, which would stop every script in the bundle.
      "no-restricted-syntax": ["error", "StaticBlock"],
    },
  },
];
