"""A real IMAP server on loopback, with one mailbox that every username opens."""

import grp
import imaplib
import os
import pwd
import shutil
import socket
import ssl
import subprocess
import time
from pathlib import Path

from tests.support.notifications.relay import write_certificate
from tests.support.programs import require_program
from tests.support.servers import free_port
from tests.support.tiers import PATIENCE

PASSWORD = "mailbox-secret"
_CONFIG = """
base_dir = {folder}/run
state_dir = {folder}/state
log_path = /dev/stderr
protocols = imap
listen = 127.0.0.1
ssl_cert = <{folder}/tls.pem
ssl_key = <{folder}/tls.pem
default_login_user = {user}
default_internal_user = {user}
default_internal_group = {group}
first_valid_uid = 1
auth_mechanisms = plain xoauth2
auth_failure_delay = 0
mail_location = maildir:{folder}/mail
passdb {{
  driver = static
  args = password={password} nodelay=y
}}
userdb {{
  driver = static
  args = uid={user} gid={group} home={folder}
}}
service anvil {{
  chroot =
  unix_listener anvil-auth-penalty {{
    mode = 0
  }}
}}
service imap-login {{
  chroot =
  inet_listener imap {{
    port = 0
  }}
  inet_listener imaps {{
    port = {port}
  }}
}}
"""


class Dovecot:
    """Runs as the current user, or as nobody instead of root. `PASSWORD` is also its OAuth token."""

    def __init__(self, folder: Path):
        self.program, self.folder, self.port = require_program("dovecot"), folder, free_port()
        self.certificate = write_certificate(folder / "tls.pem")
        self.user = pwd.getpwuid(os.getuid()) if os.getuid() else pwd.getpwnam("nobody")
        for path in (folder, self.certificate):
            os.chown(path, self.user.pw_uid, self.user.pw_gid)

    def start(self):
        config = self.folder / "dovecot.conf"
        names = {"user": self.user.pw_name, "group": grp.getgrgid(self.user.pw_gid).gr_name}
        config.write_text(_CONFIG.format(folder=self.folder, port=self.port, password=PASSWORD, **names))
        self.process = subprocess.Popen(
            [self.program, "-F", "-c", config], user=self.user.pw_uid, group=self.user.pw_gid
        )
        deadline = time.monotonic() + PATIENCE
        while self.process.poll() is None and time.monotonic() < deadline:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", self.port)) == 0:
                    return
            time.sleep(0.02)
        self.stop()
        raise RuntimeError("Dovecot did not start")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def deliver(self, *messages: bytes):
        context = ssl.create_default_context(cafile=self.certificate)
        with imaplib.IMAP4_SSL("localhost", self.port, ssl_context=context, timeout=PATIENCE) as client:
            client.login("postmaster", PASSWORD)
            for message in messages:
                assert client.append("INBOX", None, None, message)[0] == "OK"

    def reset(self):
        """Replace the mailbox with an empty one that numbers its messages from 1 again."""
        for path in [*self.list_files(), *self.folder.glob("mail/dovecot*")]:
            path.unlink()
        uid_list = self.folder / "mail/dovecot-uidlist"
        uid_list.write_text("3 V7 N1\n")
        shutil.chown(uid_list, self.user.pw_uid)

    def list_files(self) -> set[Path]:
        """Return the messages' paths, which include their flags."""
        return set(self.folder.glob("mail/*/*"))
