// The letter as typst sets it. letters.py writes the data: the portal's own words, sizes and columns.
// Lines, rows and pages are broken here.
#let folder = sys.inputs.letter + "/"
#let letter = json(folder + "blocks.json")
#let serif = ("Source Serif 4", "Noto Serif JP")
#let sans = ("Source Sans 3", "Noto Sans JP")
#let faces = (serif: (font: serif), serif-bold: (font: serif, weight: "bold"), sans: (font: sans))
#let grey = luma(36%)

// Lines as high as their leading, as the portal has them.
#let sized(one) = (
  size: one.size * 1pt,
  top-edge: (one.leading + one.size * 0.68) * 0.5pt,
  bottom-edge: (one.size * 0.68 - one.leading) * 0.5pt,
)
#let margin(left, right) = text(8.5pt, grey, font: sans, left + h(1fr) + right)

#set document(title: letter.title, date: datetime(year: 2026, month: 11, day: 21))
#set text(font: serif, hyphenate: false, ligatures: false)
#set par(leading: 0pt, linebreaks: "simple")
#set block(spacing: 0pt)
#set page(
  paper: "a4",
  margin: (x: 71.88pt, top: 84pt, bottom: 74pt),
  header: context if here().page() > 1 { margin(letter.head, letter.day) },
  footer: context margin(letter.edition, [Page #counter(page).display() of #counter(page).final().first()]),
)
#for (name, kind) in (("record.json", "application/json"), ("schedule.csv", "text/csv")) {
  pdf.attach(folder + name, relationship: "data", mime-type: kind, description: name)
}

#let words(one) = {
  let body = text(..faces.at(one.style), ..sized(one), lang: one.language, one.text)
  set align((left: left, centre: center, right: right).at(one.align))
  if one.tag.starts-with("H") { heading(level: int(one.tag.last()), body) } else { par(justify: one.justify, body) }
}

#let rows(one) = {
  set text(..faces.at(one.style), ..sized(one), lang: one.language)
  let group(row) = table.cell(
    colspan: one.widths.len(),
    inset: (y: one.pad * 2pt),
    text(..faces.serif-bold, row.title) + h(1fr) + text(grey, row.note),
  )
  table(
    columns: one.widths.map(width => width * 1pt),
    inset: (left: 0pt, right: one.gutter * 1pt, y: one.pad * 1pt),
    stroke: (x: none, y: 0.25pt + luma(72%)),
    table.header(..one.heads.map(head => text(grey, head))),
    ..one.rows.map(row => if type(row) == array { row } else { group(row) }).flatten(),
  )
}

#let placed(one) = block(width: 100%, height: one.height * 1pt, breakable: false, for line in one.lines {
  let body = text(..faces.at(line.style), size: line.size * 1pt, top-edge: "baseline", line.text)
  place(dx: line.x * 1pt, dy: -line.y * 1pt, body)
})

#for one in letter.blocks {
  if one.kind == "page" { pagebreak(weak: true) } else {
    let body = (words: words, rows: rows, placed: placed).at(one.kind)(one)
    let inset = (left: one.at("left", default: 0) * 1pt, right: one.at("right", default: 0) * 1pt)
    block(width: 100%, inset: inset, above: one.before * 1pt, below: one.after * 1pt, sticky: one.keep, body)
  }
}
