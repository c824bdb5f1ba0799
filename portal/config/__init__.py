"""Configuration from environment variables, validated at startup. An invalid setting stops the process.

Every variable is named ``RENSHO_…`` except ``DATABASE_URL`` and ``PORT``, which hosting platforms set.
"""
