// Editing commands and keyboard shortcuts.
import { baseKeymap, chainCommands, lift, setBlockType, toggleMark, wrapIn } from "prosemirror-commands";
import { redo, undo } from "prosemirror-history";
import { inputRules, undoInputRule, wrappingInputRule } from "prosemirror-inputrules";
import { keymap } from "prosemirror-keymap";
import { liftListItem, sinkListItem, splitListItem, wrapInList } from "prosemirror-schema-list";
import { Selection } from "prosemirror-state";
import { goToNextCell } from "prosemirror-tables";
import { BULLET, DEMAND, MAX_LIST_DEPTH, schema } from "./schema.js";

const { nodes, marks } = schema;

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
    return (style !== DEMAND || state.selection.$from.node(list.depth - 1).type === nodes.body) && setAttribute(nodes.list, "style", style)(state, dispatch);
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
  return level ? setBlockType(nodes.heading, { level }) : setBlockType(nodes.paragraph);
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
  if (!canInsert(state, nodes.hard_break)) return false;
  dispatch?.(state.tr.replaceSelectionWith(nodes.hard_break.create()).scrollIntoView());
  return true;
}

/** Enter moves on from the subject and the salutation, and breaks the line where there is no other block. */
function enterInFixedLine(state, dispatch) {
  const { $from } = state.selection;
  if ($from.parent.type === nodes.subject || $from.parent.type === nodes.salutation) {
    dispatch?.(state.tr.setSelection(Selection.near(state.doc.resolve($from.after()))));
    return true;
  }
  const isOnlyBlock = state.doc.type === nodes.passage || state.doc.type === nodes.note;
  return (isOnlyBlock || $from.parent.type === nodes.closing) && insertLineBreak(state, dispatch);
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
  return [inputRules({ rules }), keymap(keys), keymap(baseKeymap)];
}
