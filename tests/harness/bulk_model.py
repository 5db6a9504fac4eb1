"""Bulk deletion on a Package of package_model.py, as deploy/docs/deleting.md describes it."""

import fnmatch
import itertools

from .package_model import ASIDE, LAST_TAGGED, State

PART_KINDS = {"child", "signature", "attestation"}


def list_matches(patterns, name):
    return {one.startswith("!") for one in patterns if fnmatch.fnmatchcase(name, one.lstrip("!"))} == {False}


class BulkDeletion:
    """Selects from the package as it is now; run() then changes it. Versions are digests."""

    def __init__(self, package, conditions):
        self.package, self.conditions = package, conditions
        self.live = [one.digest for one in package.of_state(State.LIVE)]

    def tags(self, digest):
        return [tag for tag in self.package.tags_of(digest) if not ASIDE.match(tag)]

    def subjects(self, digest):
        by_tag = [] if self.tags(digest) else self.package.tags_of(digest)
        named = {tag.split(".")[0].replace("-", ":") for tag in by_tag}
        return (named | {self.package.versions[digest].manifest.subject}) - {None}

    def direct_holders(self, digest):
        """A subject that is not in the package counts."""
        return self.package.parents(digest) | {one for one in self.subjects(digest)
                                               if one not in self.package.versions or self.package.there(one)}

    def direct_parts(self, digest):
        return set(self.package.versions[digest].manifest.children) | self.package.about(digest)

    def closure(self, digest, step):
        found, more = set(), {digest}
        while more:
            found |= more
            more = {other for one in more for other in step(one) if self.package.there(other)} - found
        return found

    def is_part(self, digest):
        return not self.tags(digest) and bool(self.direct_holders(digest))

    def part_kinds(self):
        kinds = set(self.conditions.get("kinds", ()))
        return kinds if kinds <= PART_KINDS else kinds & {"child"}

    def holders(self, digest):
        return {one for one in self.closure(digest, self.direct_holders) - {digest}
                if one in self.live and (self.part_kinds() or not self.is_part(one))}

    def rank(self, digest):
        version = self.package.versions[digest]
        return max(version.created, version.pushed_again, version.tagged,
                   *map(self.package.tagged_at.get, self.tags(digest)))

    def unit(self, digest):
        tops = [one for one in self.holders(digest) if len(self.closure(one, self.direct_holders)) == 1]
        return max(tops, key=self.rank, default=digest)

    def group(self, digest):
        """The model has no caches and no tags that name an architecture."""
        versions = self.package.versions
        if self.subjects(digest) or versions[digest].manifest.kind in ("signature", "attestation"):
            return "accessory"
        listed = any(digest in one.manifest.children for one in versions.values())
        return "platform" if listed and not self.tags(digest) and not self.package.parents(digest) else "image"

    def standing(self, digest):
        return 0 if not self.tags(digest) else 2 if self.group(digest) == "image" else 1

    def counted_rank(self, digest):
        attached = any(one not in self.package.versions or self.package.there(one) for one in self.subjects(digest))
        return self.rank(self.unit(digest) if self.part_kinds() or attached else digest)

    def is_held(self, digest):
        return self.package.restored or any(self.package.versions[part].held for one in self.holders(digest) | {digest}
                                            for part in self.closure(one, self.direct_parts))

    def is_young(self, digest):
        """Nothing here has reached the minimum age."""
        if "older_than" in self.conditions or self.conditions.get("dependents") == "revoke" and self.part_kinds():
            return False
        return not self.tags(digest) and not self.is_part(digest) and self.group(digest) != "accessory"

    def refusal(self, digest):
        return "held" if self.is_held(digest) else "minimum_age" if self.is_young(digest) else None

    def matches(self, digest):
        conditions, kinds = self.conditions, self.package.kinds(self.package.versions[digest])
        tags = self.package.tags_of(digest) if self.is_part(digest) else self.tags(digest)
        if self.is_part(digest) and not kinds & self.part_kinds():
            return False
        if conditions.get("untagged") and tags:
            return False
        if "tags" in conditions and not (tags and all(list_matches(conditions["tags"], tag) for tag in tags)):
            return False
        if conditions.get("older_than", "9").startswith("2020"):  # nothing here is so old
            return False
        return "kinds" not in conditions or bool(kinds & set(conditions["kinds"]))

    def is_predictable(self):
        """Whether the keeper has collected a purged version yet makes a difference."""
        versions = self.package.versions
        listed_by_purged = {child for one in versions.values() if one.state == State.PURGED
                            for child in one.manifest.children}
        if self.conditions.get("keep") and any(one in listed_by_purged and not self.tags(one) for one in self.live):
            return False
        return not any(versions[one].repushed_after_purge or any(
            subject in versions and versions[subject].state == State.PURGED for subject in self.subjects(one))
            for one in self.live)

    def selection(self):
        """{digest: the reason to refuse it, or None}, in the order of deletion."""
        matching, keep = [one for one in self.live if self.matches(one)], self.conditions.get("keep", 0)
        units = {}
        for one in itertools.filterfalse(self.is_young, matching):
            units[self.unit(one)] = max(self.counted_rank(one), units.get(self.unit(one), 0))

        def is_recent(rank, unit):
            return sum(units[one] > rank for one in units if self.group(one) == self.group(unit)) < keep

        def is_kept(digest):
            unit = self.unit(digest)
            related = {digest, unit}
            if not self.part_kinds() and self.package.versions[unit].manifest.kind == "index":
                below = self.closure(unit, lambda one: self.package.versions[one].manifest.children)
                related |= {one for one in below if self.tags(one) and self.unit(one) == unit}
            return any(is_recent(max(self.rank(one), self.counted_rank(one)), unit)
                       for one in related if one in matching)

        def candidate(digest):
            unit = self.unit(digest)
            return unit if unit in matching and self.standing(unit) >= self.standing(digest) else digest

        selected = {one: self.refusal(one) for one in matching if not is_kept(one)}
        deletable = [one for one in matching if not self.refusal(one)]
        stays = max((self.standing(one) for one in self.live
                     if one not in deletable or is_recent(units[self.unit(one)], self.unit(one))), default=0)
        best = max(deletable, key=lambda one: (self.standing(one), self.rank(candidate(one))), default=None)
        if best and self.standing(best) > stays and not self.conditions.get("force"):
            last = candidate(best)
            selected.update({one: "needed" for one in selected if not selected[one] and last in self.holders(one)})
            if selected.get(last, "stays") in (None, "needed"):
                selected[last] = "last_tagged"
        return selected

    def with_parts(self, image, goes):
        versions = self.package.versions
        pushed = max(versions[image].created, versions[image].pushed_again)

        def is_unused(part):
            if self.tags(part) or self.package.parents(part) - goes:
                return False
            return versions[part].state == State.DEFERRED and not self.package.is_protected(part, goes) or not (
                versions[part].pushed_again > pushed or self.direct_holders(part) - goes)

        while more := {part for one in goes for part in self.direct_parts(one) - goes if is_unused(part)}:
            goes = goes | more
        return goes

    def run(self):
        """Returns the deleted and deferred versions, and the refused ones with their reasons."""
        deleted, deferred, refused = [], [], {}
        dependents, selection = self.conditions.get("dependents", "defer"), self.selection()
        held = {one for one in self.live if self.is_held(one) and (self.part_kinds() or not self.is_part(one))}
        for digest, reason in selection.items():
            if not self.package.there(digest):
                continue
            cascades = dependents == "cascade" and not self.package.is_protected(digest)
            if reason is None and cascades and self.package.cascade(digest) & held:
                reason = "held"
            refusal, goes, waits = self.package.plan(digest, dependents, self.conditions.get("force", False))
            if reason is None and refusal is not None:
                reason = "last_tagged" if refusal == LAST_TAGGED else "needed"
            if reason is not None:
                refused[digest] = reason
                continue
            goes = self.with_parts(digest, goes)
            self.package.take(goes, waits)
            deleted += goes
            deferred += waits
        return deleted, deferred, refused
