// Editing commands and keyboard shortcuts.
import { baseKeymap, chainCommands, lift, setBlockType, toggleMark, wrapIn } from "prosemirror-commands";
import { redo, undo } from "prosemirror-history";
import { inputRules, undoInputRule, wrappingInputRule } from "prosemirror-inputrules";
import { keymap } from "prosemirror-keymap";
import { liftListItem, sinkListItem, splitListItem, wrapInList } from "prosemirror-schema-list";
import { Selection, TextSelection } from "prosemirror-state";
import { goToNextCell } from "prosemirror-tables";
import { BULLET, DEMAND, MAX_LIST_DEPTH, schema } from "./schema.js";

const { nodes, marks } = schema;

/** Return true for a node that holds blocks of every kind. */
export function isFlow({ type }) {
  return type === nodes.body || type === nodes.enclosures;
}

/** Return the innermost node of a type around the selection, with its position and depth, or null. */
export function findAncestor({ selection: { $from } }, type) {
  for (let depth = $from.depth; depth > 0; depth--) {
    if ($from.node(depth).type === type) return { node: $from.node(depth), pos: $from.before(depth), depth };
  }
  return null;
}

export function setAttribute(type, name, value) {
  return (state, dispatch) => {
    const found = findAncestor(state, type);
    if (found) dispatch?.(state.tr.setNodeAttribute(found.pos, name, value));
    return Boolean(found);
  };
}

export function getListKind(state) {
  const style = findAncestor(state, nodes.list)?.node.attrs.style;
  return style === undefined || style === BULLET || style === DEMAND ? style : "1.";
}

export function toggleList(style) {
  return (state, dispatch) => {
    const list = findAncestor(state, nodes.list);
    if (!list) return wrapInList(nodes.list, { style })(state, dispatch);
    if (getListKind(state) === style) return outdent(state, dispatch);
    return (style !== DEMAND || isFlow(state.selection.$from.node(list.depth - 1))) && setAttribute(nodes.list, "style", style)(state, dispatch);
  };
}

export const outdent = liftListItem(nodes.list_item);

/** Nest the item. A new list inside a numbered one is lettered, and then Roman. */
export function indent(state, dispatch) {
  const outer = findAncestor(state, nodes.list);
  if (!outer || outer.depth >= 2 * MAX_LIST_DEPTH - 1) return false;
  const style = { [BULLET]: BULLET, "(a)": "(i)", "a.": "i." }[outer.node.attrs.style] ?? "(a)";
  return sinkListItem(nodes.list_item)(state, dispatch && ((tr) => {
    const inner = findAncestor(tr, nodes.list);
    const isNew = tr.selection.$from.index(inner.depth) === 0;
    dispatch(isNew ? tr.setNodeAttribute(inner.pos, "style", style) : tr);
  }));
}

export function toggleQuote(state, dispatch) {
  return (findAncestor(state, nodes.blockquote) ? lift : wrapIn(nodes.blockquote))(state, dispatch);
}

export function setHeading(level) {
  const command = level ? setBlockType(nodes.heading, { level }) : setBlockType(nodes.paragraph);
  return (state, dispatch) => !hasImage(state) && command(state, dispatch); // It would leave only the description.
}

function hasImage({ doc, selection: { from, to } }) {
  let found = false;
  doc.nodesBetween(from, to, (node) => !(found ||= node.type === nodes.image));
  return found;
}

/** Insert an image after the current block, or at the end of the body from one of the lines around it. */
export function insertImage(image, description) {
  return (state, dispatch) => {
    const { $to } = state.selection;
    let position = $to.depth > 1 ? $to.after(2) : null;
    state.doc.forEach((node, offset) => {
      if (node.type === nodes.body) position ??= offset + node.nodeSize - 1;
    });
    const tr = state.tr.insert(position, nodes.image.create({ image }, schema.text(description)));
    dispatch(tr.setSelection(Selection.near(tr.doc.resolve(position))).scrollIntoView());
  };
}

export function deleteImage(state, dispatch) {
  const found = findAncestor(state, nodes.image);
  if (found) dispatch?.(state.tr.delete(found.pos, found.pos + found.node.nodeSize));
  return Boolean(found);
}

/** Insert a table with a header row after the current block, and move into it. */
export function insertTable(state, dispatch) {
  const { $to } = state.selection;
  const depth = state.doc.type === nodes.letter ? 2 : 1;
  if ($to.depth < depth || findAncestor(state, nodes.table)) return false;
  const row = (cell) => nodes.table_row.create(null, [0, 1, 2].map(() => cell.createAndFill()));
  const table = nodes.table.create(null, [nodes.table_header, nodes.table_cell, nodes.table_cell].map(row));
  const tr = state.tr.insert($to.after(depth), table);
  dispatch?.(tr.setSelection(Selection.near(tr.doc.resolve($to.after(depth)))).scrollIntoView());
  return true;
}

export function canInsert({ selection: { $to } }, type) {
  return Boolean($to.parent.contentMatchAt($to.index()).matchType(type));
}

function insertLineBreak(state, dispatch) {
  if (state.selection.$from.parent.type === nodes.closing) return enterInFixedLine(state, dispatch);
  if (!canInsert(state, nodes.hard_break)) return false;
  dispatch?.(state.tr.replaceSelectionWith(nodes.hard_break.create()).scrollIntoView());
  return true;
}

/** Enter moves on from a part that has one line, and breaks the line where there is no other block. */
function enterInFixedLine(state, dispatch) {
  const { $from } = state.selection;
  const { type } = $from.parent;
  if ([nodes.subject, nodes.salutation, nodes.closing, nodes.image].includes(type)) {
    const tr = type === nodes.image ? state.tr.insert($from.after(), nodes.paragraph.create()) : state.tr;
    dispatch?.(tr.setSelection(Selection.near(tr.doc.resolve($from.after()))).scrollIntoView());
    return true;
  }
  const isOnlyBlock = state.doc.type === nodes.passage || state.doc.type === nodes.note;
  return (isOnlyBlock || type === nodes.legend || type === nodes.reference) && insertLineBreak(state, dispatch);
}

/** Move or extend the selection to the start (-1) or end (1) of the letter's current part, such as the body. */
function goToEdgeOfPart(direction, { extend = false } = {}) {
  return (state, dispatch) => {
    const { $anchor, $head } = state.selection;
    if (state.doc.type !== nodes.letter) return false;
    let $inside = $head;
    state.doc.forEach((node, offset) => { // After Select All, the caret is in no part.
      if (!$head.depth && node.type === nodes.body) $inside = state.doc.resolve(offset + 1);
    });
    const edge = Selection.near(state.doc.resolve(direction > 0 ? $inside.end(1) : $inside.start(1)), -direction);
    dispatch?.(state.tr.setSelection(extend ? TextSelection.between($anchor, edge.$head) : edge).scrollIntoView());
    return true;
  };
}

export const toggleBold = toggleMark(marks.bold, null, { removeWhenPresent: false });
export const toggleItalic = toggleMark(marks.italic, null, { removeWhenPresent: false });

/** Return the plugins for typing. `shortcuts` maps further keys to commands. */
export function createKeyPlugins(shortcuts) {
  const rules = [
    wrappingInputRule(/^[-*]\s$/, nodes.list, { style: BULLET }, (_, list) => list.attrs.style === BULLET),
    wrappingInputRule(/^1\.\s$/, nodes.list, { style: "1." }, () => false),
  ];
  const keys = {
    ...shortcuts,
    "Mod-z": undo,
    "Mod-y": redo,
    "Mod-Shift-z": redo,
    ...Object.fromEntries([0, 1, 2, 3].map((level) => [`Mod-Alt-${level}`, setHeading(level)])),
    "Shift-Enter": insertLineBreak,
    Enter: chainCommands(enterInFixedLine, splitListItem(nodes.list_item, { deadline: null })),
    Backspace: undoInputRule,
    // Elsewhere, and after the last cell, Tab leaves the editor.
    Tab: goToNextCell(1),
    "Shift-Tab": goToNextCell(-1),
  };
  for (const [key, direction] of [["Mod-Home", -1], ["Mod-End", 1], ["Cmd-ArrowUp", -1], ["Cmd-ArrowDown", 1]]) {
    keys[key] = goToEdgeOfPart(direction);
    keys[`Shift-${key}`] = goToEdgeOfPart(direction, { extend: true });
  }
  return [inputRules({ rules }), keymap(keys), keymap(baseKeymap)];
}
