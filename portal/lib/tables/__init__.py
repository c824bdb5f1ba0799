"""The import pipeline that works, members, invitations and signers share."""
