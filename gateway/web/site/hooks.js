// The webhook pages of an organization, of a user (/settings/hooks) and of a package (PKG/NAME/hooks).
import {accountHeader, el, fill, icon, loadInto, notFoundPage, nullIfNotFound, page, redirectTo, signInAddress, t} from "./core.js";
import {mayChangeSettings, missingPage, packageHeader, packageHere} from "./listing";
import {drawHooks, loadHooks} from "./hook";
import {org, organizationPage} from "./organization";

const OWN = location.pathname === "/settings/hooks";
const here = location.pathname.includes("/packages/container/") ? packageHere(true) : null;
const place = here?.path ?? (OWN ? "user" : `orgs/${org}`);
const title = t.accountPages.hooks;

if (!OWN && here === null)
	organizationPage(
		"hooks",
		() => loadHooks(place),
		(found, {manages}) => drawHooks(place, found, manages),
	);
else
	page(here ? `${here.full} · ${title}` : title, async ({user}) => {
		if (user === null) return redirectTo(signInAddress());
		const mayChange = await mayChangeSettings(here);
		const action = el("div"),
			content = el("div"),
			top = here ? packageHeader(here, "hooks") : accountHeader("hooks");
		const draw = (/** @type {any} */ found) => {
			const [first, ...rest] = drawHooks(place, found, mayChange);
			fill(action, first);
			return rest;
		};
		if (here === null) await loadInto(content, async () => draw(await loadHooks(place)));
		else {
			const found = await loadHooks(place).catch(error => (error.status === 403 ? error.message : nullIfNotFound(error)));
			if (found === null) return here ? missingPage(here) : notFoundPage();
			fill(content, typeof found === "string" ? el("div", {class: "empty"}, icon("lock"), el("p", null, found)) : draw(found));
		}
		return [
			await top,
			el("div", {class: "title"}, el("h2", null, title), action),
			content,
		];
	});
