"""Generate tampered proofs by mutating a character, line, number or hash, or mixing in another proof."""

import base64
from collections.abc import Callable, Iterator
from random import Random

LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/= \n—０é\x00"


def _mutate_character(lines: list[str], _other: list[str], rng: Random) -> None:
    row = rng.randrange(len(lines))
    offset = rng.randrange(len(lines[row]) + 1)
    cut = rng.choice((0, 1, 1, 1, 2))
    lines[row] = lines[row][:offset] + rng.choice(("", rng.choice(LETTERS))) + lines[row][offset + cut :]


def _delete_line(lines: list[str], _other: list[str], rng: Random) -> None:
    del lines[rng.randrange(len(lines))]


def _duplicate_line(lines: list[str], _other: list[str], rng: Random) -> None:
    index = rng.randrange(len(lines) - 2)  # Skip the signature line: duplicating it is valid.
    lines.insert(index, lines[index])


def _swap_lines(lines: list[str], _other: list[str], rng: Random) -> None:
    first, second = rng.sample(range(len(lines)), 2)
    lines[first], lines[second] = lines[second], lines[first]


def _splice_other_proof(lines: list[str], other: list[str], rng: Random) -> None:
    lines[rng.randrange(len(lines))] = rng.choice(other)


def _flip_bit(lines: list[str], _other: list[str], rng: Random) -> None:
    """Flip one bit in a base64 value and re-encode it correctly."""
    index = rng.choice([number for number, line in enumerate(lines) if len(line) >= 44 and line[:1] != "—"])
    word, gap, text = lines[index].rpartition(" ")
    data = bytearray(base64.b64decode(text))
    data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
    lines[index] = word + gap + base64.b64encode(data).decode()


def _change_number(lines: list[str], _other: list[str], rng: Random) -> None:
    """Change the index or the tree size."""
    index = rng.choice([number for number, line in enumerate(lines) if line.rpartition(" ")[2].isdigit()])
    word, gap, number = lines[index].rpartition(" ")
    lines[index] = word + gap + str(max(0, int(number) + rng.choice((-2, -1, 1, 2, 256, 1 << 32, 1 << 63))))


def _truncate(lines: list[str], _other: list[str], rng: Random) -> None:
    del lines[rng.randrange(1, len(lines)) :]


MUTATIONS: tuple[Callable[[list[str], list[str], Random], None], ...] = (
    _mutate_character,
    _delete_line,
    _duplicate_line,
    _swap_lines,
    _splice_other_proof,
    _flip_bit,
    _change_number,
    _truncate,
)


def generate_tampered_proofs(proof: str, other: str, rng: Random) -> Iterator[str]:
    """Yield distinct mutations of *proof* forever, cycling through `MUTATIONS`.

    *other* is another proof to take lines from.
    """
    seen = {proof}
    while True:
        for mutate in MUTATIONS:
            lines = proof.split("\n")
            mutate(lines, other.split("\n"), rng)
            if (changed := "\n".join(lines)) not in seen:
                seen.add(changed)
                yield changed
