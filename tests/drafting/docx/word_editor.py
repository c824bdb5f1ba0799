"""A little Word: opens a .docx, edits it with changes tracked as Word writes them, and accepts them all.

Paragraphs and places in them are counted in the text as it stands on the screen, all changes accepted.
"""

import io
import zipfile
from copy import deepcopy

from lxml import etree

W = "http://schemas.openxmlformats.org/wordprocessingml/2006/main"
SPACE = "{http://www.w3.org/XML/1998/namespace}space"
AT = "2026-11-25T10:15:00Z"
LIVE = ("r", "ins", "moveTo")


def q(name):
    return f"{{{W}}}{name}"


def element(name, /, *inside, **attributes):
    made = etree.Element(q(name), {q(key): value for key, value in attributes.items()})
    made.extend(inside)
    return made


def run(text, properties=None, name="t"):
    words = element(name)
    words.text = text
    words.set(SPACE, "preserve")
    return element("r", *([] if properties is None else [deepcopy(properties)]), words, rsidR="00A1B2C3")


def repacked(data, changed):
    """The file with some parts replaced or added; a part that is None is left out."""
    file = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(data)) as old, zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as new:
        for name in old.namelist():
            if name not in changed:
                new.writestr(name, old.read(name))
        for name, part in changed.items():
            if part is not None:
                new.writestr(name, part)
    return file.getvalue()


def part(data, name):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return archive.read(name)


class Word:
    """An open file; each edit names who makes it, or nobody: then it is not tracked."""

    def __init__(self, data):
        self.data = data
        self.root = etree.fromstring(part(data, "word/document.xml"))
        self.body = self.root.find(q("body"))
        self.remarks = []
        self._id = 1000

    # --- what is on the screen ---

    def live(self, paragraph):
        """The text of one paragraph element, changes accepted."""
        return "".join(self._length_text(one) for one in paragraph)

    @staticmethod
    def _length_text(one):
        if one.tag not in map(q, LIVE):
            return ""
        gone = {id(t) for d in one.iter(q("del")) for t in d.iter(q("t"), q("delText"))}
        return "".join(t.text or "" for t in one.iter(q("t")) if id(t) not in gone)

    @staticmethod
    def _joined(paragraph):
        mark = paragraph.find(f"{q('pPr')}/{q('rPr')}")
        return mark is not None and any(one.tag in {q("del"), q("moveFrom")} for one in mark)

    def texts(self):
        """The letter's paragraphs with all changes accepted; empty ones are left out, and how it is returned."""
        found, open_ = [], ""
        for paragraph in self.body.iter(q("p")):
            style = paragraph.find(f"{q('pPr')}/{q('pStyle')}")
            if style is not None and style.get(q("val")) == "Guide":
                continue
            open_ += self.live(paragraph)
            if not self._joined(paragraph):
                found.append(open_.strip())
                open_ = ""
        return [one for one in (*found, open_.strip()) if one]

    def find(self, text):
        """The paragraph element with these words."""
        return next(one for one in self.body.iter(q("p")) if text in self.live(one))

    # --- edits ---

    def _by(self, name, who, *inside):
        self._id += 1
        return element(name, *inside, id=str(self._id), author=who, date=AT)

    def _cut(self, paragraph, at):
        """Where in *paragraph* the child stands that begins at character *at*; runs are split for it."""
        seen = 0
        for place, one in enumerate(paragraph):
            text = self._length_text(one)
            if not text:
                continue
            if at <= seen:
                return place
            if at < seen + len(text):
                tail = deepcopy(one)
                (head_text,) = one.iter(q("t"))
                (tail_text,) = tail.iter(q("t"))
                head_text.text, tail_text.text = text[: at - seen], text[at - seen :]
                paragraph.insert(place + 1, tail)
                return place + 1
            seen += len(text)
            last = place
        return last + 1 if seen else len(paragraph)

    def type(self, where, at, text, who="Aoi Minato", *, bold=False):
        paragraph = self.find(where) if isinstance(where, str) else where
        place = self._cut(paragraph, at)
        new = run(text, element("rPr", element("b")) if bold else None)
        paragraph.insert(place, new if who is None else self._by("ins", who, new))

    def emphasise(self, where, at, text):
        """Write in bold."""
        self.type(where, at, text, bold=True)

    def delete(self, where, start, end, who="Aoi Minato"):
        paragraph = self.find(where) if isinstance(where, str) else where
        self._cut(paragraph, end)
        first = self._cut(paragraph, start)
        left = end - start
        for one in list(paragraph)[first:]:
            text = self._length_text(one)
            if left <= 0:
                break
            if not text and one.find(q("footnoteReference")) is None:
                continue
            left -= len(text)
            if who is None or (one.tag != q("r") and one.get(q("author")) == who):
                paragraph.remove(one)
            elif one.tag == q("r"):
                paragraph.replace(one, self._by("del", who, self._dead(one)))
            else:  # put in by somebody else: the deletion stands inside of the insertion
                (inner,) = one.iter(q("r"))
                one.replace(inner, self._by("del", who, self._dead(inner)))

    @staticmethod
    def _dead(one):
        dead = deepcopy(one)
        for words in dead.iter(q("t")):
            words.tag = q("delText")
        return dead

    def replace(self, old, new, who="Aoi Minato"):
        """Replace the first *old* in the letter."""
        paragraph = self.find(old)
        at = self.live(paragraph).index(old)
        self.type(paragraph, at + len(old), new, who)
        self.delete(paragraph, at, at + len(old), who)

    def _mark(self, paragraph, name, who):
        properties = paragraph.find(q("pPr"))
        if properties is None:
            properties = element("pPr")
            paragraph.insert(0, properties)
        mark = properties.find(q("rPr"))
        if mark is None:
            mark = element("rPr")
            after = properties.find(q("sectPr"))
            properties.insert(len(properties) if after is None else properties.index(after), mark)
        mark.append(self._by(name, who))

    def enter(self, where, at, who="Aoi Minato"):
        """Press Enter; gives the new, first paragraph."""
        paragraph = self.find(where) if isinstance(where, str) else where
        place = self._cut(paragraph, at)
        properties = paragraph.find(q("pPr"))
        new = element("p")
        if properties is not None:
            new.append(deepcopy(properties))
            for one in (*new[0].findall(q("sectPr")), *new[0].findall(q("rPr"))):
                new[0].remove(one)
        for one in list(paragraph)[:place]:
            if one is not properties:
                new.append(one)
        paragraph.addprevious(new)
        if who is not None:
            self._mark(new, "ins", who)
        return new

    def join(self, where, who="Aoi Minato"):
        """Take out the end of a paragraph, so that the next goes on in it."""
        paragraph = self.find(where) if isinstance(where, str) else where
        if who is not None:
            self._mark(paragraph, "del", who)
            return
        following = next(one for one in paragraph.itersiblings() if one.tag == q("p"))
        for one in list(following):
            if one.tag != q("pPr"):
                paragraph.append(one)
        self.body.remove(following)

    def add(self, behind, text, who="Aoi Minato"):
        """Press Enter at the end of a paragraph and write another."""
        paragraph = self.find(behind) if isinstance(behind, str) else behind
        self.enter(paragraph, len(self.live(paragraph)), who)
        properties = paragraph.find(q("pPr"))
        if properties.find(q("pStyle")).get(q("val")) == "Heading1":  # whose following style is another
            properties.find(q("pStyle")).set(q("val"), "BodyText")
            properties.remove(properties.find(q("numPr")))
        self.type(paragraph, 0, text, who)

    def remove(self, where, who="Aoi Minato"):
        paragraph = self.find(where) if isinstance(where, str) else where
        if who is None:
            self.body.remove(paragraph)
            return
        self.delete(paragraph, 0, len(self.live(paragraph)), who)
        self._mark(paragraph, "del", who)

    def move(self, where, behind, who="Aoi Minato"):
        """Drag a paragraph: Word marks where it was and where it is."""
        paragraph, target = self.find(where), self.find(behind)
        copy = deepcopy(paragraph)
        if who is None:
            target.addnext(paragraph)
            return
        for one in copy.findall(q("bookmarkStart")) + copy.findall(q("bookmarkEnd")):
            copy.remove(one)
        for one in copy.findall(q("r")):
            copy.replace(one, self._by("moveTo", who, deepcopy(one)))
        self._mark(copy, "moveTo", who)
        for one in paragraph.findall(q("r")):
            paragraph.replace(one, self._by("moveFrom", who, deepcopy(one)))
        self._mark(paragraph, "moveFrom", who)
        self._id += 2
        for around, name in ((paragraph, "moveFrom"), (copy, "moveTo")):
            around.insert(
                1, element(f"{name}RangeStart", id=str(self._id), name="move1", author=who, date=AT)
            )
            around.append(element(f"{name}RangeEnd", id=str(self._id)))
        target.addnext(copy)

    def remark(self, about, text, who="Ren Aoki"):
        """Comment on these words."""
        paragraph = self.find(about)
        at = self.live(paragraph).index(about)
        number = str(len(self.remarks))
        end = self._cut(paragraph, at + len(about))
        paragraph.insert(end, element("r", element("commentReference", id=number)))
        paragraph.insert(end, element("commentRangeEnd", id=number))
        paragraph.insert(self._cut(paragraph, at), element("commentRangeStart", id=number))
        self.remarks.append(element("comment", element("p", run(text)), id=number, author=who, date=AT))

    def save(self):
        changed = {"word/document.xml": etree.tostring(self.root, encoding="UTF-8", xml_declaration=True)}
        if self.remarks:
            relations = part(self.data, "word/_rels/document.xml.rels").decode()
            kind = "http://schemas.openxmlformats.org/officeDocument/2006/relationships/comments"
            changed["word/comments.xml"] = etree.tostring(
                element("comments", *self.remarks), encoding="UTF-8"
            )
            changed["word/_rels/document.xml.rels"] = relations.replace(
                "</Relationships>",
                f'<Relationship Id="rIdC" Type="{kind}" Target="comments.xml"/></Relationships>',
            )
        return repacked(self.data, changed)
