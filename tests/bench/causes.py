"""Why goals are missed. ``make bench`` prints the cause of each miss, and fails if there is none."""

from tests.bench.measurement import Goal

CAUSES = {
    Goal.large_status: (
        "SQLite takes about two fifths of the time, because ordering the table and finding its exceptions "
        "still visit every member's rows. The names are sorted in Python, so one row is read for each member."
    ),
    Goal.catalogue: (
        "The profile is flat. The rehearsal starts the application, migrates a database, and then signs, seals "
        "and verifies for real. It builds the record twice, because the officer's questions need it too."
    ),
    Goal.first_review: (
        "It imports the checks and the PDF code, which 2.0 imported at start-up. The fonts load in a thread "
        "meanwhile, which saves time only if a second core is free."
    ),
    Goal.scan_memory: "Like the text PDF and the web worker, it rose by 30 to 40 MB with Python 3.15 and newer libraries.",
    Goal.letter_list: (
        "The statements are the same, but each letter's demands, signatories and next steps are still loaded "
        "and rendered. About an eighth of the time goes to the letters' undelivered emails and unread notices."
    ),
    Goal.sending: "The work is nearly all per company, so ten times is expected, and runs vary by a tenth.",
    Goal.api_import: (
        "There are only three pairs, and on a shared machine either version's time can double between runs. "
        "Repeat the part before looking for a slowdown."
    ),
    Goal.rush_requests: (
        "All 200 press the button within a few seconds, and their requests queue for two cores, which the "
        "browsers share. The wait is for the code page, not for the email."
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
        "Each version runs only once, and single runs on a shared machine vary by more than a tenth. "
        "Repeat the part before looking for a slowdown."
    ),
    Goal.video_list: (
        "More than half of the time is work that the join does not do: starting the application, loading and "
        "indexing the works, hashing the file, and judging and storing the matches. That alone exceeds the "
        "goal. The scan uses one thread, to number the rows and leave a core to the portal; the join uses two."
    ),
}
