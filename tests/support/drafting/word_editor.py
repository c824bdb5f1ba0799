"""A minimal Word simulator that edits a .docx with tracked changes, and reads it with all accepted.

Paragraphs and offsets refer to the text with all changes accepted. `make_file` builds a file that Rensho did
not write.
"""

import io
import zipfile
from copy import deepcopy

from lxml import etree
from PIL import Image

from portal.drafting.docx.structure import R
from tests.support.drafting.letters import ENGLISH, export_to_word, import_document

W = "http://schemas.openxmlformats.org/wordprocessingml/2006/main"
SPACE = "{http://www.w3.org/XML/1998/namespace}space"
AT = "2026-11-25T10:15:00Z"
LIVE = ("r", "ins", "moveTo")
EXPORT = export_to_word(import_document(ENGLISH))
NUMBERING = """<w:abstractNum w:abstractNumId="1">
<w:lvl w:ilvl="0"><w:start w:val="1"/><w:numFmt w:val="decimal"/><w:lvlText w:val="%1."/></w:lvl>
<w:lvl w:ilvl="1"><w:start w:val="1"/><w:numFmt w:val="decimal"/><w:lvlText w:val="%1.%2"/></w:lvl></w:abstractNum>
<w:num w:numId="1"><w:abstractNumId w:val="1"/></w:num><w:num w:numId="2"><w:abstractNumId w:val="1"/></w:num>
<w:num w:numId="3"><w:abstractNumId w:val="1"/><w:lvlOverride w:ilvl="0"><w:startOverride w:val="1"/></w:lvlOverride></w:num>
<w:abstractNum w:abstractNumId="2"><w:lvl w:ilvl="0"><w:numFmt w:val="bullet"/><w:lvlText w:val="\uf0fe"/>
<w:rPr><w:rFonts w:ascii="Wingdings"/></w:rPr></w:lvl></w:abstractNum><w:num w:numId="4"><w:abstractNumId w:val="2"/></w:num>"""
STYLES = """<w:style w:styleId="Caps"><w:rPr><w:caps/></w:rPr></w:style>
<w:style w:styleId="Loud"><w:name w:val="heading 1"/><w:basedOn w:val="Caps"/></w:style>"""


def qualify_name(name):
    return f"{{{W}}}{name}"


def make_element(name, /, *inside, **attributes):
    node = etree.Element(qualify_name(name), {qualify_name(key): value for key, value in attributes.items()})
    node.extend(inside)
    return node


def make_run(text, properties=None):
    node = make_element("t")
    node.text = text
    node.set(SPACE, "preserve")
    return make_element("r", *([] if properties is None else [deepcopy(properties)]), node, rsidR="00A1B2C3")


def repack_docx(data, changed):
    """Return the file with the parts in *changed* replaced or added. A value of None removes the part."""
    file = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(data)) as old, zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as new:
        for name in old.namelist():
            if name not in changed:
                new.writestr(name, old.read(name))
        for name, part in changed.items():
            if part is not None:
                new.writestr(name, part)
    return file.getvalue()


def read_part(data, name):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return archive.read(name)


class WordSimulator:
    """An open file. Each edit takes its author as *who*; None makes it untracked."""

    def __init__(self, data):
        self.data = data
        self.root = etree.fromstring(read_part(data, "word/document.xml"))
        self.body = self.root.find(qualify_name("body"))
        self.remarks = []
        self._id = 1000

    # --- Reading ---

    def live(self, paragraph):
        """Return the text of a paragraph element with all changes accepted."""
        return "".join(self._length_text(child) for child in paragraph)

    @staticmethod
    def _length_text(element):
        """Return the text of a paragraph's child with all changes accepted."""
        if element.tag not in map(qualify_name, LIVE):
            return ""
        deleted = {
            id(t)
            for d in element.iter(qualify_name("del"))
            for t in d.iter(qualify_name("t"), qualify_name("delText"))
        }
        return "".join(t.text or "" for t in element.iter(qualify_name("t")) if id(t) not in deleted)

    @staticmethod
    def _joined(paragraph):
        """Return whether the paragraph mark is deleted or moved, which joins the next paragraph to it."""
        mark = paragraph.find(f"{qualify_name('pPr')}/{qualify_name('rPr')}")
        return mark is not None and any(
            child.tag in {qualify_name("del"), qualify_name("moveFrom")} for child in mark
        )

    def texts(self):
        """Return the paragraphs with all changes accepted, except empty ones and the return instructions."""
        paragraphs, pending = [], ""
        for paragraph in self.body.iter(qualify_name("p")):
            style = paragraph.find(f"{qualify_name('pPr')}/{qualify_name('pStyle')}")
            if style is not None and style.get(qualify_name("val")) == "Guide":
                continue
            pending += self.live(paragraph)
            if not self._joined(paragraph):
                paragraphs.append(pending.strip())
                pending = ""
        return [text for text in (*paragraphs, pending.strip()) if text]

    def find(self, text):
        """Return the first paragraph element that contains *text*."""
        return next(
            paragraph for paragraph in self.body.iter(qualify_name("p")) if text in self.live(paragraph)
        )

    # --- Editing ---

    def _by(self, name, who, *inside):
        """Return a tracked-change element of type *name* with the author *who*."""
        self._id += 1
        return make_element(name, *inside, id=str(self._id), author=who, date=AT)

    def _cut(self, paragraph, at):
        """Return the index of the child that starts at character *at*, splitting a run if necessary."""
        offset = 0
        for index, child in enumerate(paragraph):
            text = self._length_text(child)
            if not text:
                continue
            if at <= offset:
                return index
            if at < offset + len(text):
                tail = deepcopy(child)
                (head_text,) = child.iter(qualify_name("t"))
                (tail_text,) = tail.iter(qualify_name("t"))
                head_text.text, tail_text.text = text[: at - offset], text[at - offset :]
                paragraph.insert(index + 1, tail)
                return index + 1
            offset += len(text)
            last = index
        return last + 1 if offset else len(paragraph)

    def type(self, where, at, text, who="Aoi Minato", *, bold=False):
        paragraph = self.find(where) if isinstance(where, str) else where
        index = self._cut(paragraph, at)
        new = make_run(text, make_element("rPr", make_element("b")) if bold else None)
        paragraph.insert(index, new if who is None else self._by("ins", who, new))

    def emphasise(self, where, at, text):
        """Type *text* in bold."""
        self.type(where, at, text, bold=True)

    def delete(self, where, start, end, who="Aoi Minato"):
        paragraph = self.find(where) if isinstance(where, str) else where
        self._cut(paragraph, end)
        first = self._cut(paragraph, start)
        remaining = end - start
        for child in list(paragraph)[first:]:
            text = self._length_text(child)
            if remaining <= 0:
                break
            if not text and child.find(qualify_name("footnoteReference")) is None:
                continue
            remaining -= len(text)
            if who is None or (child.tag != qualify_name("r") and child.get(qualify_name("author")) == who):
                paragraph.remove(child)
            elif child.tag == qualify_name("r"):
                paragraph.replace(child, self._by("del", who, self._dead(child)))
            else:  # Inserted by another author: nest the deletion inside the insertion.
                (inner,) = child.iter(qualify_name("r"))
                child.replace(inner, self._by("del", who, self._dead(inner)))

    @staticmethod
    def _dead(run):
        """Return a copy of *run* with its text marked as deleted."""
        copy = deepcopy(run)
        for node in copy.iter(qualify_name("t")):
            node.tag = qualify_name("delText")
        return copy

    def replace(self, old, new, who="Aoi Minato"):
        """Replace the first *old* in the letter."""
        paragraph = self.find(old)
        at = self.live(paragraph).index(old)
        self.type(paragraph, at + len(old), new, who)
        self.delete(paragraph, at, at + len(old), who)

    def _mark(self, paragraph, name, who):
        """Record a tracked change of type *name* on the paragraph mark."""
        properties = paragraph.find(qualify_name("pPr"))
        if properties is None:
            properties = make_element("pPr")
            paragraph.insert(0, properties)
        mark = properties.find(qualify_name("rPr"))
        if mark is None:
            mark = make_element("rPr")
            after = properties.find(qualify_name("sectPr"))
            properties.insert(len(properties) if after is None else properties.index(after), mark)
        mark.append(self._by(name, who))

    def enter(self, where, at, who="Aoi Minato"):
        """Split the paragraph, as pressing Enter does. Return the new element, which is the first half."""
        paragraph = self.find(where) if isinstance(where, str) else where
        index = self._cut(paragraph, at)
        properties = paragraph.find(qualify_name("pPr"))
        new = make_element("p")
        if properties is not None:
            new.append(deepcopy(properties))
            for child in (*new[0].findall(qualify_name("sectPr")), *new[0].findall(qualify_name("rPr"))):
                new[0].remove(child)
        for child in list(paragraph)[:index]:
            if child is not properties:
                new.append(child)
        paragraph.addprevious(new)
        if who is not None:
            self._mark(new, "ins", who)
        return new

    def join(self, where, who="Aoi Minato"):
        """Delete the paragraph mark, joining the next paragraph to this one."""
        paragraph = self.find(where) if isinstance(where, str) else where
        if who is not None:
            self._mark(paragraph, "del", who)
            return
        following = next(node for node in paragraph.itersiblings() if node.tag == qualify_name("p"))
        for node in list(following):
            if node.tag != qualify_name("pPr"):
                paragraph.append(node)
        self.body.remove(following)

    def add(self, behind, text, who="Aoi Minato"):
        """Press Enter at the end of a paragraph and type a new one."""
        paragraph = self.find(behind) if isinstance(behind, str) else behind
        self.enter(paragraph, len(self.live(paragraph)), who)
        properties = paragraph.find(qualify_name("pPr"))
        if (
            properties.find(qualify_name("pStyle")).get(qualify_name("val")) == "Heading1"
        ):  # A heading is followed by body text.
            properties.find(qualify_name("pStyle")).set(qualify_name("val"), "BodyText")
        self.type(paragraph, 0, text, who)

    def remove(self, where, who="Aoi Minato"):
        paragraph = self.find(where) if isinstance(where, str) else where
        if who is None:
            self.body.remove(paragraph)
            return
        self.delete(paragraph, 0, len(self.live(paragraph)), who)
        self._mark(paragraph, "del", who)

    def move(self, where, behind, who="Aoi Minato"):
        """Move a paragraph, marking its old and new positions as Word does."""
        paragraph, target = self.find(where), self.find(behind)
        copy = deepcopy(paragraph)
        if who is None:
            target.addnext(paragraph)
            return
        for child in copy.findall(qualify_name("bookmarkStart")) + copy.findall(qualify_name("bookmarkEnd")):
            copy.remove(child)
        for child in copy.findall(qualify_name("r")):
            copy.replace(child, self._by("moveTo", who, deepcopy(child)))
        self._mark(copy, "moveTo", who)
        for child in paragraph.findall(qualify_name("r")):
            paragraph.replace(child, self._by("moveFrom", who, deepcopy(child)))
        self._mark(paragraph, "moveFrom", who)
        self._id += 2
        for parent, name in ((paragraph, "moveFrom"), (copy, "moveTo")):
            parent.insert(
                1, make_element(f"{name}RangeStart", id=str(self._id), name="move1", author=who, date=AT)
            )
            parent.append(make_element(f"{name}RangeEnd", id=str(self._id)))
        target.addnext(copy)

    def remark(self, about, text, who="Ren Aoki"):
        """Add a comment on the text *about*."""
        paragraph = self.find(about)
        at = self.live(paragraph).index(about)
        number = str(len(self.remarks))
        end = self._cut(paragraph, at + len(about))
        paragraph.insert(end, make_element("r", make_element("commentReference", id=number)))
        paragraph.insert(end, make_element("commentRangeEnd", id=number))
        paragraph.insert(self._cut(paragraph, at), make_element("commentRangeStart", id=number))
        self.remarks.append(
            make_element("comment", make_element("p", make_run(text)), id=number, author=who, date=AT)
        )

    def save(self):
        changed = {"word/document.xml": etree.tostring(self.root, encoding="UTF-8", xml_declaration=True)}
        if self.remarks:
            relations = read_part(self.data, "word/_rels/document.xml.rels").decode()
            kind = "http://schemas.openxmlformats.org/officeDocument/2006/relationships/comments"
            changed["word/comments.xml"] = etree.tostring(
                make_element("comments", *self.remarks), encoding="UTF-8"
            )
            changed["word/_rels/document.xml.rels"] = relations.replace(
                "</Relationships>",
                f'<Relationship Id="rIdC" Type="{kind}" Target="comments.xml"/></Relationships>',
            )
        return repack_docx(self.data, changed)


def make_map():
    """Return a PNG file of 40 by 10 pixels, of which the left half is red and the right half blue."""
    image, file = Image.new("RGB", (40, 10), "blue"), io.BytesIO()
    image.paste("red", (0, 0, 20, 10))
    image.save(file, "PNG")
    return file.getvalue()


def make_file(body, image=None):
    relation = f'<Relationship Id="map" Type="{R}/image" Target="media/map.png"/></Relationships>'
    relations = "word/_rels/document.xml.rels"
    parts = {
        relations: read_part(EXPORT, relations).replace(b"</Relationships>", relation.encode()),
        "word/media/map.png": image or make_map(),
        "word/styles.xml": f'<w:styles xmlns:w="{W}">{STYLES}</w:styles>'.encode(),
        "word/document.xml": f'<w:document xmlns:w="{W}"><w:body>{body}</w:body></w:document>'.encode(),
        "word/numbering.xml": f'<w:numbering xmlns:w="{W}">{NUMBERING}</w:numbering>'.encode(),
        "docProps/custom.xml": b"<Properties/>",
    }
    return repack_docx(EXPORT, parts)
