// The page that replaces all others in maintenance mode. Its header lets users sign out.
import {el, page, t} from "./core.js";
import {texts} from "../text/maintenance";

page(texts.title, async ({maintenance}) => el("div", {class: "empty"},
	el("h1", null, texts.title),
	maintenance && el("p", null, maintenance),
	el("button", {type: "button", click: () => location.reload()}, t.tryAgain)));
