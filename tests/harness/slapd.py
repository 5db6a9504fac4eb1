"""Debian's slapd with two databases: an OpenLDAP directory, and one with the attributes of Active Directory."""

import base64
import contextlib
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile

from .cluster import free_ports
from .issuer import openssl
from .registry import ok
from .run import run, wait_for

BASE, AD_BASE = "dc=example,dc=org", "dc=corp,dc=test"
ROOT_DN = f"cn=root,{BASE}"
READER, LIMITED, READER_PASSWORD = f"cn=reader,{BASE}", f"cn=limited,{BASE}", "the reader's password"
SYNTAXES = {"text": "EQUALITY caseIgnoreMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.15",
            "number": "EQUALITY integerMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.27",
            "bytes": "EQUALITY octetStringMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.40"}
AD_ATTRIBUTES = {"sAMAccountName": "text", "userPrincipalName": "text", "objectCategory": "text",
                 "objectGUID": "bytes", "objectSid": "bytes", "userAccountControl": "number",
                 "accountExpires": "number", "primaryGroupID": "number", "groupType": "number",
                 "msDS-PrincipalName": "text"}
IPA_ATTRIBUTES = {"nsAccountLock": "text", "krbPrincipalExpiration": "text"}
AD_SCHEMA = "".join(f"attributetype (2.999.1.{i} NAME '{name}' {SYNTAXES[syntax]})\n"
                    for i, (name, syntax) in enumerate((AD_ATTRIBUTES | IPA_ATTRIBUTES).items())) + "".join(
    f"objectclass (2.999.2.{i} NAME '{name}' STRUCTURAL MUST cn"
    f" MAY (member $ userPassword $ {' $ '.join(AD_ATTRIBUTES)}))\n" for i, name in enumerate(("user", "group")))


def ldif(dn, attributes):
    """An entry. Each attribute has one value or a list."""
    def line(name, value):
        return f"{name}:: {base64.b64encode(value if isinstance(value, bytes) else str(value).encode()).decode()}\n"

    return line("dn", dn) + "".join(line(name, value) for name, values in attributes.items()
                                    for value in (values if isinstance(values, list) else [values])) + "\n"


def password_of(name):
    return f"password of {name}"


def user_dn(name):
    return f"uid={name},ou=people,{BASE}"


def person(name, **more):
    return ldif(user_dn(name), {"objectClass": "inetOrgPerson", "uid": name, "cn": name.title(), "sn": name,
                                "mail": f"{name}@example.org", "userPassword": password_of(name), **more})


def group(dn, *members):
    return ldif(dn, {"objectClass": "groupOfNames", "member": [ROOT_DN, *members]})


def make_certificate(folder, name, host="127.0.0.1"):
    """Self-signed, for that address only."""
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
            "-days", "3650", "-addext", f"subjectAltName=IP:{host}",
            "-keyout", folder / f"{name}.key", "-out", folder / f"{name}.crt")
    return (folder / f"{name}.crt").read_text()


class Slapd:
    def __init__(self, entries="", host="127.0.0.1"):
        """`host` is the address for LDAPS."""
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="slapd"))
        self.ca = make_certificate(self.dir, "server", host)
        port = free_ports(2)
        self.url, self.start_tls_url = f"ldaps://{host}:{port}", f"ldap://127.0.0.1:{port + 1}"
        config = self.dir / "slapd.conf"
        config.write_text(
            "".join(f"include /etc/ldap/schema/{name}.schema\n" for name in ("core", "cosine", "nis", "inetorgperson"))
            + AD_SCHEMA + "modulepath /usr/lib/ldap\nmoduleload back_mdb\nmoduleload ppolicy\n"
            f"TLSCertificateFile {self.dir}/server.crt\nTLSCertificateKeyFile {self.dir}/server.key\n"
            "allow bind_anon_dn\n" + self.database(BASE) + "rootpw root\noverlay ppolicy\n" + self.database(AD_BASE))
        run("/usr/sbin/slapadd", "-q", "-f", config, "-b", BASE, "-l", self.file("".join([
            ldif(BASE, {"objectClass": "domain", "dc": "example"}),
            *(ldif(f"ou={ou},{BASE}", {"objectClass": "organizationalUnit", "ou": ou})
              for ou in ("people", "groups", "other")),
            *(ldif(dn, {"objectClass": "person", "sn": "service", "userPassword": READER_PASSWORD})
              for dn in (READER, LIMITED)), entries])))
        self.process = subprocess.Popen(
            ["/usr/sbin/slapd", "-d", "0", "-f", config, "-h", f"{self.url} {self.start_tls_url}"])
        wait_for("slapd does not listen", lambda: self.listens(port + 1), 120)

    def file(self, text):
        (self.dir / "input.ldif").write_text(text)
        return self.dir / "input.ldif"

    def database(self, suffix):
        (self.dir / suffix).mkdir()
        return (f'database mdb\nsuffix "{suffix}"\nrootdn "{ROOT_DN}"\ndirectory {self.dir / suffix}\n'
                "maxsize 1073741824\ndbnosync\nindex objectClass,uid,member,uniqueMember,memberUid,entryUUID eq\n"
                f'limits dn.exact="{READER}" size.prtotal=unlimited\nlimits dn.exact="{LIMITED}" size=3\n')

    def listens(self, port):
        assert self.process.poll() is None, "the server has exited"
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
            return True
        return False

    def change(self, text):
        """Applies LDIF, in which an entry without a changetype is added."""
        run("ldapmodify", "-a", "-M", "-x", "-H", self.start_tls_url, "-D", ROOT_DN, "-w", "root",
            "-f", self.file(text), env={**os.environ, "LDAPNOINIT": "1"})

    def replace(self, dn, attribute, *values):
        self.change(f"dn: {dn}\nchangetype: modify\nreplace: {attribute}\n"
                    + "".join(f"{attribute}: {value}\n" for value in values))

    def delete(self, *dns):
        self.change("".join(f"dn: {dn}\nchangetype: delete\n\n" for dn in dns))

    def settings(self, **more):
        """The body that adds this directory to a registry."""
        return {"url": self.url, "kind": "openldap", "base_dn": BASE, "bind_dn": READER,
                "bind_password": READER_PASSWORD, "ca_certificate": self.ca, **more}

    def stop(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.dir)


def synced(cluster, path):
    """Waits for the pending sync of the directory at `path`, and returns its result."""
    def result():
        return ok(cluster.admin("GET", path), 200).json()["sync"]

    wait_for("the sync does not end", lambda: not result()["pending"])
    return result()


def sync(cluster, path, **body):
    ok(cluster.admin("POST", f"{path}/sync", body), 202)
    return synced(cluster, path)
