"""A proof with something changed in it: a character, a line, a number, a hash, or a part of another proof."""

import base64
from collections.abc import Callable, Iterator
from random import Random

LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/= \n—０é\x00"


def _character(lines: list[str], _other: list[str], chance: Random) -> None:
    at = chance.randrange(len(lines))
    place = chance.randrange(len(lines[at]) + 1)
    cut = chance.choice((0, 1, 1, 1, 2))
    lines[at] = lines[at][:place] + chance.choice(("", chance.choice(LETTERS))) + lines[at][place + cut :]


def _lost(lines: list[str], _other: list[str], chance: Random) -> None:
    del lines[chance.randrange(len(lines))]


def _twice(lines: list[str], _other: list[str], chance: Random) -> None:
    at = chance.randrange(len(lines) - 2)  # a signature may stand there twice: it is the same one
    lines.insert(at, lines[at])


def _changed_places(lines: list[str], _other: list[str], chance: Random) -> None:
    one, two = chance.sample(range(len(lines)), 2)
    lines[one], lines[two] = lines[two], lines[one]


def _from_another(lines: list[str], other: list[str], chance: Random) -> None:
    lines[chance.randrange(len(lines))] = chance.choice(other)


def _bit(lines: list[str], _other: list[str], chance: Random) -> None:
    """In what a line says in base64, written properly again."""
    at = chance.choice([number for number, line in enumerate(lines) if len(line) >= 44 and line[:1] != "—"])
    word, gap, text = lines[at].rpartition(" ")
    data = bytearray(base64.b64decode(text))
    data[chance.randrange(len(data))] ^= 1 << chance.randrange(8)
    lines[at] = word + gap + base64.b64encode(data).decode()


def _number(lines: list[str], _other: list[str], chance: Random) -> None:
    """The index or the size of the tree."""
    at = chance.choice([number for number, line in enumerate(lines) if line.rpartition(" ")[2].isdigit()])
    word, gap, number = lines[at].rpartition(" ")
    lines[at] = word + gap + str(max(0, int(number) + chance.choice((-2, -1, 1, 2, 256, 1 << 32, 1 << 63))))


def _cut(lines: list[str], _other: list[str], chance: Random) -> None:
    del lines[chance.randrange(1, len(lines)) :]


WAYS: tuple[Callable[[list[str], list[str], Random], None], ...] = (
    _character, _lost, _twice, _changed_places, _from_another, _bit, _number, _cut,
)  # fmt: skip


def changed_proofs(proof: str, other: str, chance: Random) -> Iterator[str]:
    """*proof* changed in one way after the other, never twice the same, without end; *other* is another proof."""
    seen = {proof}
    while True:
        for way in WAYS:
            lines = proof.split("\n")
            way(lines, other.split("\n"), chance)
            if (changed := "\n".join(lines)) not in seen:
                seen.add(changed)
                yield changed
