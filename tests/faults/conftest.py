"""What takes long belongs to the soak."""

import os

collect_ignore = [] if os.environ.get("RENSHO_SOAK") else ["test_every_form.py"]
