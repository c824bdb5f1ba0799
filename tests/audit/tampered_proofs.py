"""Generate tampered proofs by mutating a character, line, number or hash, or mixing in another proof."""

import base64
from collections.abc import Callable, Iterator
from random import Random

LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/= \n—０é\x00"


def _mutate_character(lines: list[str], _other: list[str], chance: Random) -> None:
    at = chance.randrange(len(lines))
    place = chance.randrange(len(lines[at]) + 1)
    cut = chance.choice((0, 1, 1, 1, 2))
    lines[at] = lines[at][:place] + chance.choice(("", chance.choice(LETTERS))) + lines[at][place + cut :]


def _delete_line(lines: list[str], _other: list[str], chance: Random) -> None:
    del lines[chance.randrange(len(lines))]


def _duplicate_line(lines: list[str], _other: list[str], chance: Random) -> None:
    at = chance.randrange(len(lines) - 2)  # Skip the signature line: duplicating it is valid.
    lines.insert(at, lines[at])


def _swap_lines(lines: list[str], _other: list[str], chance: Random) -> None:
    first, second = chance.sample(range(len(lines)), 2)
    lines[first], lines[second] = lines[second], lines[first]


def _splice_other_proof(lines: list[str], other: list[str], chance: Random) -> None:
    lines[chance.randrange(len(lines))] = chance.choice(other)


def _flip_bit(lines: list[str], _other: list[str], chance: Random) -> None:
    """Flip one bit in a base64 value and re-encode it correctly."""
    at = chance.choice([number for number, line in enumerate(lines) if len(line) >= 44 and line[:1] != "—"])
    word, gap, text = lines[at].rpartition(" ")
    data = bytearray(base64.b64decode(text))
    data[chance.randrange(len(data))] ^= 1 << chance.randrange(8)
    lines[at] = word + gap + base64.b64encode(data).decode()


def _change_number(lines: list[str], _other: list[str], chance: Random) -> None:
    """Change the index or the tree size."""
    at = chance.choice([number for number, line in enumerate(lines) if line.rpartition(" ")[2].isdigit()])
    word, gap, number = lines[at].rpartition(" ")
    lines[at] = word + gap + str(max(0, int(number) + chance.choice((-2, -1, 1, 2, 256, 1 << 32, 1 << 63))))


def _truncate(lines: list[str], _other: list[str], chance: Random) -> None:
    del lines[chance.randrange(1, len(lines)) :]


MUTATIONS: tuple[Callable[[list[str], list[str], Random], None], ...] = (
    _mutate_character, _delete_line, _duplicate_line, _swap_lines, _splice_other_proof, _flip_bit, _change_number, _truncate,
)  # fmt: skip


def generate_tampered_proofs(proof: str, other: str, chance: Random) -> Iterator[str]:
    """Yield distinct mutations of *proof* forever, cycling through `MUTATIONS`.

    *other* is another proof to take lines from.
    """
    seen = {proof}
    while True:
        for mutate in MUTATIONS:
            lines = proof.split("\n")
            mutate(lines, other.split("\n"), chance)
            if (changed := "\n".join(lines)) not in seen:
                seen.add(changed)
                yield changed
