"""Accepting every default gives the right result, on a page and through the API or a command.

A job is a class in ``jobs``. It is built from the test's request, which supplies its fixtures. ``by_page``
and ``by_program`` each do the job with only the required input, and ``check`` asserts the same result of
both. A job that only a person can do has no ``by_program``.
"""

import pytest

from tests.defaults.jobs import (
    accounts,
    api_defaults,
    editions,
    exports,
    headings,
    hidden_rows,
    names,
    restoring,
    roll,
)

JOBS = [
    editions.SendWithCopy,
    editions.FollowUpPublicFiling,
    roll.SendWithoutUntickedCompany,
    hidden_rows.UploadFilteredWorks,
    hidden_rows.ImportFilteredMembers,
    hidden_rows.ListFilteredSigners,
    names.ImportNewReaderOfMailbox,
    names.CorrectNameAfterSigning,
    api_defaults.MissDeadline,
    api_defaults.SendTypedSignatories,
    api_defaults.ImportDoubtfulLine,
    exports.ListAnswersAfterWithdrawal,
    exports.ExportWorksOfUnnamedCompany,
    restoring.RecoverFromBackup,
    accounts.ReplaceAuthenticator,
    accounts.ReplaceRecoveryCodes,
    accounts.InviteAllAfterRevoking,
    accounts.EraseInvitedStaff,
    headings.UploadUnknownHeading,
    headings.SignWithTypedRemark,
    headings.RecordAnswerWithTypedRemark,
]


@pytest.mark.parametrize(
    ("job", "way"),
    [
        pytest.param(job, way, id=f"{job.__name__}-{way}")
        for job in JOBS
        for way in ("by_page", "by_program")
        if hasattr(job, way)
    ],
)
@pytest.mark.usefixtures("app", "sqlite_database")
def test_default_result_is_right(request, job, way):
    attempt = job(request)
    getattr(attempt, way)()
    attempt.check()
