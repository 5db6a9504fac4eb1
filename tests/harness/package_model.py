"""What packages are after a sequence of changes: the documented rules, in memory.

Written from the READMEs of gateway/ and metadb/, not from the code. Each method of Package makes one change and says
what is to be answered: None when it is done, else a Refusal. Rights are in package_rights.py; what is pushed is in
package_pool.py.
"""

import copy
import dataclasses
import enum
import re

ASIDE = re.compile(r"sha256-[0-9a-f]{64}([.]|$)")  # tags of signatures and referrers, as older clients make them


class State(enum.Enum):
    LIVE = 1
    DEFERRED = 2  # deleted, but what a live index needs; for everything but lists it is there
    DELETED = 3
    PURGED = 4


@dataclasses.dataclass(frozen=True)
class Refusal:
    """reason: the code of /v2, or words of the message of REST."""
    status: int
    reason: str


GONE = Refusal(404, "Package version not found.")
NO_TAG = Refusal(404, "Tag not found.")
LAST_TAGGED = Refusal(400, "You cannot delete the last tagged version of a package. You must delete the package "
                           "instead.")
UNKNOWN = Refusal(404, "MANIFEST_UNKNOWN")
NEEDED = Refusal(405, "DENIED")


def conflict(digest):
    return Refusal(409, digest)


class Version:
    def __init__(self, manifest):
        self.manifest = manifest
        self.state = State.LIVE
        self.id = None  # until it is seen in a list
        self.lost = ()  # the tags that it had when it was deleted
        self.created = self.pushed_again = self.tagged = 0  # by Package.clock
        self.held = False  # it was restored
        self.repushed_after_purge = False
        self.deleted_at = None  # Package.deletions at that time

    @property
    def digest(self):
        return self.manifest.digest

    @property
    def there(self):
        """For whoever pulls, and for what needs it."""
        return self.state in (State.LIVE, State.DEFERRED)

    @property
    def restorable(self):
        return self.state in (State.DEFERRED, State.DELETED)


class Package:
    """One that has, or had, its name; versions by digest."""

    def __init__(self, owner, name, publisher):
        self.owner, self.name = owner, name
        self.id = None
        self.state = State.LIVE
        self.visibility = "private"
        self.grants = {publisher: "admin"}
        self.versions = {}
        self.tags = {}  # name → digest
        self.blobs = set()  # that a manifest may name
        self.loose = set()  # of these, what was deleted and came back with a version: only versions hold it
        self.purged = set()  # of these, what a purge has unlinked unless a push had reused it
        self.deletions = 0  # a logical clock
        self.clock = 0  # of pushes and tag changes
        self.tagged_at = {}  # name → clock
        self.restored = False

    # what is there

    def of_state(self, *states):
        """Newest first."""
        return sorted((one for one in self.versions.values() if one.state in states), key=lambda one: -(one.id or 0))

    def there(self, digest):
        return digest in self.versions and self.versions[digest].there

    def tags_of(self, digest):
        return sorted(tag for tag, leads in self.tags.items() if leads == digest)

    def parents(self, digest):
        """Digests of the indexes there that need it."""
        return {one.digest for one in self.versions.values() if one.there and digest in one.manifest.children}

    def referrers(self, digest):
        return {one.digest for one in self.versions.values() if one.there and one.manifest.subject == digest}

    def about(self, digest):
        """What says something of it: by its subject, or by nothing but tags of older clients."""
        aside = {leads for tag, leads in self.tags.items()
                 if ASIDE.match(tag) and tag.split(".")[0] == digest.replace(":", "-")
                 and all(map(ASIDE.match, self.tags_of(leads)))}
        return self.referrers(digest) | aside

    def subjects(self, digest):
        return {one.digest for one in self.versions.values() if one.there and digest in self.about(one.digest)}

    def is_protected(self, digest, without=frozenset()):
        """Is it attached to a tagged image, or to one of its parts?"""
        holders, more = set(), self.subjects(digest) - without
        while more:
            holders |= more
            more = {other for one in more for other in self.parents(one) | self.subjects(one)} - holders
        return any(not all(map(ASIDE.match, self.tags_of(one))) for one in holders - without)

    def vacate(self, tag):
        """A deferred signature that loses its tag is listed again."""
        version = self.versions.get(self.tags.pop(tag, None))
        if version is not None and not ASIDE.match(tag):
            version.tagged = max(version.tagged, self.tagged_at[tag])
        if version is not None and version.manifest.subject is None:
            version.state = State.LIVE

    def kinds(self, version):
        """As conditions mean them."""
        return {version.manifest.kind} | ({"child"} if self.parents(version.digest) else set())

    def unsure(self):
        """Blobs that a purge may have unlinked, or that the keeper takes away sooner or later."""
        return self.purged | self.loose - {blob for one in self.versions.values() if one.state != State.PURGED
                                           for blob in one.manifest.blobs}

    # pushing

    def push_blobs(self, digests):
        self.blobs |= digests
        self.purged -= digests
        self.loose -= digests

    def push(self, manifest, tags):
        """By whoever may. The caller has pushed the blobs that are to be there."""
        if not manifest.blobs <= self.blobs or not all(map(self.there, manifest.children)):
            return Refusal(404, "MANIFEST_BLOB_UNKNOWN")
        version = self.versions.get(manifest.digest)
        self.clock += 1
        if version is None:
            version = self.versions[manifest.digest] = Version(manifest)
            version.created = self.clock
        else:
            version.pushed_again = self.clock
        if version.state == State.PURGED:
            version.id = None  # its row may have gone, or may not
            version.repushed_after_purge = True
        version.state = State.LIVE
        version.lost = ()  # it has the tags of this push
        for tag in tags:
            self.vacate(tag)
        self.tags.update(dict.fromkeys(tags, manifest.digest))
        self.tagged_at.update(dict.fromkeys(tags, self.clock))
        return None

    def set_tag(self, tag, digest):
        """Not what is deleted, deferred or not."""
        if digest not in self.versions or self.versions[digest].state != State.LIVE:
            return GONE
        self.clock += 1
        if self.tags.get(tag) == digest:
            self.versions[digest].pushed_again = self.clock
        self.vacate(tag)
        self.tags[tag], self.tagged_at[tag] = digest, self.clock
        return None

    # deleting

    def delete_tag(self, tag, refusal):
        if tag not in self.tags:
            return refusal
        self.vacate(tag)
        return None

    def delete_blob(self, digest):
        if digest not in self.blobs:
            return Refusal(404, "BLOB_UNKNOWN")
        if any(one.there and digest in one.manifest.blobs for one in self.versions.values()):
            return NEEDED
        self.blobs.remove(digest)
        return None

    def delete_manifest(self, digest):
        """By the registry: what an index needs is refused, the last tagged one is not. A signature waits."""
        if not self.there(digest):
            return UNKNOWN
        if self.parents(digest):
            return NEEDED
        if self.is_protected(digest):
            self.take(set(), {digest})
        else:
            self.take(self.released({digest}), set())
        return None

    def released(self, goes):
        """With the deferred ones that no index or subject needs any more."""
        goes = set(goes)
        while True:
            more = {one.digest for one in self.of_state(State.DEFERRED)
                    if one.digest not in goes and self.parents(one.digest) <= goes
                    and (self.parents(one.digest) | self.subjects(one.digest)) & goes
                    and not self.is_protected(one.digest, goes)}
            if not more:
                return goes
            goes |= more

    def cascade(self, digest):
        """It, the indexes that need it, what is about any of these, and so on."""
        goes, more = set(), {digest}
        while more:
            goes |= more
            more = {found for one in more for found in self.parents(one) | self.about(one)} - goes
        return goes

    def plan(self, digest, dependents, force):
        """(refusal, deleted, deferred) of a deletion by id."""
        version = self.versions.get(digest)
        protected = self.there(digest) and dependents != "revoke" and self.is_protected(digest)
        if protected and dependents == "cascade":
            dependents = "defer"
        if version is None or not version.there or (version.state == State.DEFERRED and dependents == "defer"):
            return GONE, set(), set()
        goes, waits = {digest}, set()
        if dependents == "cascade":
            goes = self.cascade(digest)
        elif protected or self.parents(digest):
            if dependents != "defer":
                return conflict("sha256:"), set(), set()
            goes, waits = set(), {digest}
        goes = self.released(goes)
        ordinary = [leads for tag, leads in self.tags.items() if not ASIDE.match(tag)]
        if not force and ordinary and all(leads in goes | waits for leads in ordinary):
            return LAST_TAGGED, set(), set()
        return None, goes, waits

    def take(self, goes, waits):
        self.deletions += 1
        for digest in goes | waits:
            version = self.versions[digest]
            version.deleted_at = self.deletions
            attached = digest in waits and self.is_protected(digest)
            lost = tuple(tag for tag in self.tags_of(digest) if not (attached and ASIDE.match(tag)))
            version.lost = lost if version.state == State.LIVE else version.lost + lost
            for tag in lost:
                del self.tags[tag]
            version.state = State.DEFERRED if digest in waits else State.DELETED

    def delete_version(self, digest, dependents="defer", force=False):
        refusal, goes, waits = self.plan(digest, dependents, force)
        self.take(goes, waits)
        return refusal

    def effects(self, digest, dependents, force):
        """(refusal, what a dry run tells)."""
        refusal, goes, waits = self.plan(digest, dependents, force)
        about = {found for one in goes for found in self.about(one)} - goes
        return refusal, {"deleted": goes, "deferred": waits, "about": about,
                         "needed_by": self.parents(digest) if waits else set()}

    # and back

    def deleted_attachments(self, subject, root):
        """Signatures and other referrers that were deleted with the subject or after it, or with the root."""
        def is_attached(one):
            if one.manifest.subject is not None:
                return one.manifest.subject == subject.digest
            return all(map(ASIDE.match, one.lost)) and any(tag.startswith(subject.digest.replace(":", "-"))
                                                           for tag in one.lost)

        return [one.digest for one in self.of_state(State.DELETED) if is_attached(one)
                and (one.deleted_at == root.deleted_at or subject.restorable and one.deleted_at >= subject.deleted_at)]

    def restored_with(self, root):
        """The version, its children and their deleted attachments, recursively."""
        found, more = set(), {root.digest}
        while more:
            found |= more
            more = {other for one in map(self.versions.get, more)
                    for other in (*one.manifest.children, *self.deleted_attachments(one, root))} - found
        return found

    def restore_version(self, digest):
        version = self.versions.get(digest)
        if version is None or not version.restorable:
            return GONE
        back = [self.versions[one] for one in self.restored_with(version)]
        for one in [version] + sorted(back, key=lambda one: -(one.id or 0)):
            if one.state != State.LIVE:
                one.state = State.LIVE
                self.loose |= one.manifest.blobs - self.blobs
                self.blobs |= one.manifest.blobs
                self.purged -= one.manifest.blobs
                for tag in one.lost:
                    if tag not in self.tags:
                        self.tags[tag], self.tagged_at[tag] = one.digest, one.created
                one.lost = ()
        version.held = True
        return None

    def purge_version(self, digest):
        """An index that is there, or can be restored, keeps what it needs."""
        version = self.versions.get(digest)
        if version is None or not version.restorable:
            return GONE
        if any(one.state != State.PURGED and digest in one.manifest.children for one in self.versions.values()):
            return conflict("sha256:")
        if version.state == State.DEFERRED:
            return conflict("dependents=revoke")
        version.state = State.PURGED
        self.purged |= version.manifest.blobs & self.blobs - {
            blob for one in self.versions.values() if one.there for blob in one.manifest.blobs}
        return None

    def copy(self):
        return copy.deepcopy(self)
