// /admin/groups: the groups of identity providers whose users are site admins or auditors.
import {admin, adminPage} from "./admin";
import {el} from "./core.js";
import {drawMappings} from "./group_mapping";
import {numbered} from "./organization";

adminPage(async (_, mayChange) => {
	const place = {org: null, call: admin, mayChange},
		[action, about, ...rest] = drawMappings(await numbered("admin/group-mappings?auditors=true", 100), place);
	return [el("div", {class: "tools"}, about, action), ...rest];
});
