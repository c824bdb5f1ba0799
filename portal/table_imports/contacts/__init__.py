"""Read lists of people and their companies through the table pipeline: invitations and signers."""
