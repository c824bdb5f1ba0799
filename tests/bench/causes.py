"""Why goals are missed. ``make bench`` prints the cause of each miss, and fails if there is none."""

from tests.bench.measurement import Goal

CAUSES = {
    Goal.letter_list: (
        "The statements are the same, but each letter's demands, signatories and next steps are still loaded "
        "and rendered. About an eighth of the time goes to the letters' undelivered emails and unread notices."
    ),
    Goal.catalogue: (
        "The schedule now prints each work's URL, so the letter has two thirds more pages to draw, verify and "
        "email. A rehearsal also reviews the letter for passages that the officer would be asked about."
    ),
    Goal.short_letter: (
        "typst can use both cores. The portal's profile is flat: measuring and breaking lines, drawing, and "
        "writing the file each take between a quarter and two fifths. zlib and HarfBuzz's subsetter "
        "account for almost a quarter."
    ),
    Goal.long_letter: (
        "Drawing takes half of the time and measuring the rows a third. Faster compression would make the "
        "file 9 % larger, and it must fit in an email."
    ),
    Goal.published_list: (
        "Each row needs more work: control characters are removed, and titles are also read without a year. "
        "Each version runs only once, so part of the difference may be noise."
    ),
    Goal.votes: "The goal is within the range of the runs, in which the clients and servers share two cores.",
    Goal.video_list: (
        "More than half of the time is work that the join does not do: starting the application, loading and "
        "indexing the works, hashing the file, and judging and storing the matches. That alone exceeds the "
        "goal. The scan uses one thread, to number the rows and leave a core to the portal; the join uses two."
    ),
}
