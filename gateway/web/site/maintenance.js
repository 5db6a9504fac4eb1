// The page that replaces all others in maintenance mode. Its header lets users sign out.
import {el, icon, page, t} from "./core.js";
import {texts} from "../text/maintenance";

page(texts.title, async ({maintenance, user}) => el("div", {class: "empty", id: "maintenance"},
	icon("clock"),
	el("h1", null, texts.title),
	maintenance && el("p", null, el("bdi", null, maintenance)),
	el("p", null, texts.why),
	el("button", {type: "button", click: () => location.reload()}, t.tryAgain),
	(user === null || user.site_admin) && el("p", {class: "below"}, el("a", {href: "/admin"}, texts.admin))));
