"""Generate the .docx fixtures in this folder by editing the test letter in LibreOffice.

Each edit function's name is the name of its fixture. Run the last command with a Python that has
LibreOffice's ``uno`` module::

    python -c "from tests.drafting.docx.word_letter import export_letter
    open('/tmp/letter.docx', 'wb').write(export_letter())"
    soffice --headless --accept="pipe,name=letter;urp" &
    python3 tests/drafting/docx/word/make.py /tmp/letter.docx
"""

import sys
from pathlib import Path

import uno
from com.sun.star.beans import PropertyValue
from com.sun.star.text.ControlCharacter import PARAGRAPH_BREAK

HERE = Path(__file__).resolve().parent


def make_property(name, value):
    prop = PropertyValue()
    prop.Name, prop.Value = name, value
    return prop


class LibreOfficeEditor:
    def __init__(self, source):
        local = uno.getComponentContext()
        resolver = local.ServiceManager.createInstanceWithContext("com.sun.star.bridge.UnoUrlResolver", local)
        self.context = resolver.resolve("uno:pipe,name=letter;urp;StarOffice.ComponentContext")
        self.services = self.context.ServiceManager
        self.source = source

    def make(self, service):
        return self.services.createInstanceWithContext(service, self.context)

    def open(self):
        desktop = self.make("com.sun.star.frame.Desktop")
        self.doc = desktop.loadComponentFromURL(
            self.source.as_uri(), "_blank", 0, (make_property("Hidden", True),)
        )
        self.doc.RecordChanges = True
        self.author("Aoi", "Minato")

    def author(self, given, family):
        provider = self.make("com.sun.star.configuration.ConfigurationProvider")
        access = provider.createInstanceWithArguments(
            "com.sun.star.configuration.ConfigurationUpdateAccess",
            (make_property("nodepath", "/org.openoffice.UserProfile/Data"),),
        )
        access.givenname, access.sn = given, family
        access.commitChanges()

    def save(self, name):
        self.doc.storeToURL(
            (HERE / f"{name}.docx").as_uri(), (make_property("FilterName", "MS Word 2007 XML"),)
        )
        self.doc.close(True)

    def find(self, words):
        search = self.doc.createSearchDescriptor()
        search.SearchString = words
        search.SearchCaseSensitive = True
        return self.doc.findFirst(search)

    def put(self, words, new):
        """Replace the first occurrence of *words* with *new*."""
        self.find(words).String = new

    def behind(self, words):
        """Return a cursor just after the first occurrence of *words*."""
        return self.doc.Text.createTextCursorByRange(self.find(words).End)

    def split(self, words):
        self.doc.Text.insertControlCharacter(self.behind(words), PARAGRAPH_BREAK, False)

    def join(self, words):
        cursor = self.behind(words)
        cursor.gotoEndOfParagraph(False)
        cursor.goRight(1, True)
        cursor.String = ""

    def add(self, words, new):
        cursor = self.behind(words)
        cursor.gotoEndOfParagraph(False)
        self.doc.Text.insertControlCharacter(cursor, PARAGRAPH_BREAK, False)
        self.doc.Text.insertString(cursor, new, False)

    def remove(self, words):
        cursor = self.behind(words)
        cursor.gotoStartOfParagraph(False)
        cursor.gotoEndOfParagraph(True)
        cursor.goRight(1, True)
        cursor.String = ""

    def move(self, words, way):
        controller = self.doc.CurrentController
        controller.ViewCursor.gotoRange(self.find(words), False)
        self.make("com.sun.star.frame.DispatchHelper").executeDispatch(
            controller.Frame, f".uno:Move{way}", "", 0, ()
        )

    def remark(self, words, text):
        """Add a comment on the first occurrence of *words*."""
        note = self.doc.createInstance("com.sun.star.text.textfield.Annotation")
        note.Author, note.Content = "Ren Aoki", text
        self.doc.Text.insertTextContent(self.find(words), note, True)

    def footnote(self, number, old, new):
        note = self.doc.Footnotes.getByIndex(number)
        cursor = note.createTextCursor()
        cursor.gotoStart(False)
        cursor.goRight(note.String.index(old), False)
        cursor.goRight(len(old), True)
        cursor.String = new


def words(writer):
    writer.put("three clips", "four clips")
    writer.put("三つの映像", "四つの映像")
    writer.put("to the best of their knowledge", "as far as they know")


def paragraphs(writer):
    writer.split("The Members have seen three clips,")
    writer.add("当団体は、貴社との協議の機会", "協議の場所は東京を希望いたします。")
    writer.remove("The Association would be glad")
    writer.join("公開前に許諾を")


def demands(writer):
    writer.put("To name a person who answers.", "To name a person who answers within ten days.")
    writer.add("回答の担当者を定めること", "学習に用いた資料を開示すること。")
    writer.remove("To stop training")


def moves(writer):
    writer.move("They state this", "Up")
    writer.move("以上は、会員の知る限り", "Up")


def people(writer):
    writer.put("nothing" if writer.find("nothing") else "Nobody asked them", "No one asked them")
    writer.author("Ren", "Aoki")
    writer.put("before the release", "before the release of the Service")
    writer.put("貴社に次の", "貴社に対し次の")
    writer.remark("the best of their knowledge", "Do we need this?")
    writer.remark("担当者", "役職も必要ではないですか。")


def notes(writer):
    writer.footnote(0, "As far as", "So far as")
    writer.footnote(1, "知る限り", "調べた限り")


def untracked(writer):
    writer.doc.RecordChanges = False
    writer.put("three clips", "five clips")
    writer.put("担当者を定める", "担当者を明らかにする")


def unchanged(writer):
    del writer


if __name__ == "__main__":
    writer = LibreOfficeEditor(Path(sys.argv[1]).resolve())
    for edit in (words, paragraphs, demands, moves, people, notes, untracked, unchanged):
        writer.open()
        edit(writer)
        writer.save(edit.__name__)
