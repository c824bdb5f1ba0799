"""The parts of a letter from layout 5 on. `portal.letters.pdf.parts.assembly` puts them in order."""
