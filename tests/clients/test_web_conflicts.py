"""Pages that stay open while another user changes the same data, or takes away the viewer's access."""

import base64
import io
import tarfile

import pytest

from harness.people import OWNER_SCOPES, Person, enroll
from harness.registry import digest_of, ok

SHARES_CLUSTER = True

README = "> [!WARNING]\n> Back up **first**.\n\n> [!tip]\n>\n> - One\n\n> [!NOTE] Not alone\n\n- > [!NOTE]\n  > Nested"


def layer(name):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        archive.addfile(tarfile.TarInfo(name))
    return data.getvalue()


@pytest.mark.large
def test_open_pages_report_concurrent_changes(cluster, web_program):
    owner, member = Person(cluster, (*OWNER_SCOPES, "repo")), Person(cluster, ("user",))
    org = f"{owner.login}-org"
    path = f"orgs/{org}/packages/container/app"
    cluster.new_organization(org, owner.login)
    enroll(cluster, org, member.login)
    digests = [digest_of(owner.registry().push_image(f"{org}/app", tag, [layer(f"{n}-{at}") for at in range(3)]))
               for n, tag in enumerate(["prod", "prod", "next"])]
    owner.registry().push_image(f"{org}/nested/{owner.login}", "1", [layer("nested")])
    ok(owner.ask("PUT", f"orgs/{org}/packages/container/nested%2F{owner.login}/access/users/{member.login}",
                 {"role": "read"}))
    ok(owner.ask("PUT", f"{path}/access/users/{member.login}", {"role": "admin"}))
    ok(owner.ask("PUT", f"{path}/retention", {"protect": ["latest"]}))
    ok(owner.ask("PUT", f"{path}/readme", {"content": base64.b64encode(README.encode()).decode()}))
    spare = digest_of(owner.registry().push_image(f"{org}/app", "spare", [layer("spare")]))
    cluster.new_organization(f"{org}-shared", owner.login)
    ok(owner.ask("PUT", f"orgs/{org}-shared/memberships/{member.login}", {"role": "admin"}))
    owner.registry().push_image(f"{org}-shared/app", "1", [layer("shared")])
    for tag in ["part-1", "part-2", "part-3", "part-4", "last"]:
        owner.registry().push_image(f"{org}-shared/many", tag, [layer(tag)])
    web_program("conflicts", member, org=org, path=path, digests=digests, owner=owner.login, token=owner.token,
                spare=spare, shared=f"orgs/{org}-shared/packages/container/app", ownToken=member.token,
                many=f"orgs/{org}-shared/packages/container/many")
