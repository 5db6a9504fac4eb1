// /admin/hooks: the registry-wide webhooks, which receive the events of all packages.
import {admin, adminPage} from "./admin";
import {el} from "./core.js";
import {drawHooks, loadHooks} from "./hook";

adminPage(async (_, mayChange) => {
	const [action, ...content] = drawHooks("admin", await loadHooks("admin", admin), mayChange, admin);
	return [el("div", {class: "tools"}, action), content];
});
