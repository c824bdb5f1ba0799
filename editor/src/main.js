// Replace each text area that has a `data-document` with a rich-text editor.
import { gapCursor } from "prosemirror-gapcursor";
import { history } from "prosemirror-history";
import { EditorState, NodeSelection, TextSelection } from "prosemirror-state";
import { tableEditing } from "prosemirror-tables";
import { Decoration, DecorationSet, EditorView } from "prosemirror-view";
import { startAutosave } from "./autosave.js";
import { createKeyPlugins } from "./commands.js";
import { editFootnote } from "./dialogs.js";
import { element, labels } from "./labels.js";
import { createPasteProps } from "./paste.js";
import { schema } from "./schema.js";
import { createToolbar, listControls } from "./toolbar.js";

const BAR_HEIGHT = { top: 96, bottom: 96, left: 0, right: 0 }; // The cursor stays clear of the sticky bars.
const footnoteCommand = editFootnote(createEditor);

/** Caption the parts around the body, and warn of a closing with several lines. */
function decorate({ doc }) {
  const captions = [];
  doc.forEach((node, pos) => {
    if (doc.type !== schema.nodes.letter || node.type === schema.nodes.body) return;
    const isLong = node.type === schema.nodes.closing && node.children.some(({ type }) => type === schema.nodes.hard_break);
    const caption = node.attrs.style === "unprinted" ? labels.unprinted_subject : labels[node.type.name];
    const attributes = isLong ? { "data-caption": labels.long_closing, class: "editor-invalid" } : { "data-caption": caption };
    captions.push(Decoration.node(pos, pos + node.nodeSize, attributes));
  });
  return DecorationSet.create(doc, captions);
}

/** Select the part of a letter that has the cursor, so that new text lands there. Pressing again selects all. */
function selectPart({ doc, selection, tr }, dispatch) {
  const { $from } = selection;
  if (doc.type !== schema.nodes.letter || !$from.depth) return false;
  const part = TextSelection.between(doc.resolve($from.start(1)), doc.resolve($from.end(1)));
  if (part.eq(selection)) return false;
  dispatch(tr.setSelection(part));
  return true;
}

function openFootnote(view, pos) {
  view.dispatch(view.state.tr.setSelection(NodeSelection.create(view.state.doc, pos)));
  return footnoteCommand(view.state, view.dispatch, view);
}

/** List the footnotes below the text, each as a button that edits it. */
function showFootnotes(list, view) {
  const items = [];
  view.state.doc.descendants((node, pos) => {
    if (node.type !== schema.nodes.footnote) return;
    const button = element("button", { type: "button" }, node.attrs.content.map((part) => part.text ?? " ").join(""));
    button.addEventListener("click", () => openFootnote(view, pos));
    items.push(element("li", {}, button));
  });
  list.replaceChildren(...items);
  list.hidden = !items.length;
}

function createEditor(doc, attributes, { form, onChange } = {}) {
  const controls = listControls(doc.type, footnoteCommand, form);
  const shortcuts = Object.fromEntries(controls.filter(({ key }) => key).map(({ key, run }) => [`Mod-${key}`, run]));
  const status = element("div", { role: "status" });
  const notes = element("ol", { class: "editor-notes", lang: attributes.lang });
  const view = new EditorView(null, {
    state: EditorState.create({ doc, plugins: [...createKeyPlugins({ ...shortcuts, "Mod-a": selectPart }), history(), gapCursor(), tableEditing()] }),
    attributes: { class: "paper", role: "textbox", "aria-multiline": "true", dir: "auto", ...attributes },
    decorations: decorate,
    scrollThreshold: BAR_HEIGHT,
    scrollMargin: BAR_HEIGHT,
    handleClickOn: (_view, _pos, node, pos) => node.type === schema.nodes.footnote && openFootnote(view, pos),
    ...createPasteProps(form, status),
    dispatchTransaction(transaction) {
      view.updateState(view.state.apply(transaction));
      toolbar.update();
      if (!transaction.docChanged) return;
      showFootnotes(notes, view);
      onChange?.(view.state.doc);
    },
  });
  const toolbar = createToolbar(controls, view);
  showFootnotes(notes, view);
  return { view, container: element("div", { class: `editor editor-of-${doc.type.name}` }, toolbar.dom, view.dom, notes, status) };
}

function replaceTextArea(area, reportChange) {
  const label = area.labels[0];
  const output = element("input", { type: "hidden", name: `${area.name}_document` });
  const attributes = { id: area.id, lang: area.lang, "aria-label": label.textContent };
  if (area.hasAttribute("aria-describedby")) attributes["aria-describedby"] = area.getAttribute("aria-describedby");
  const { view, container } = createEditor(schema.nodeFromJSON(JSON.parse(area.dataset.document)), attributes, {
    form: area.form,
    onChange(doc) {
      output.value = JSON.stringify(doc);
      reportChange?.(output.name, output.value);
    },
  });
  label.removeAttribute("for");
  label.addEventListener("click", () => view.focus());
  Object.assign(area, { hidden: true, required: false, id: `${area.id}-source` });
  area.after(container, output);
}

for (const form of document.forms) {
  const reportChange = form.hasAttribute("data-autosave") ? startAutosave(form) : undefined;
  for (const area of form.querySelectorAll("textarea")) {
    if (area.dataset.document) replaceTextArea(area, reportChange);
    else if (area.matches(".text")) area.addEventListener("input", () => reportChange?.(area.name, area.value));
  }
}
if (!document.querySelector("textarea.text:not([hidden])")) {
  for (const part of document.querySelectorAll("[data-source-only]")) part.hidden = true;
}
