// /admin/blocks: the digests that are blocked for the whole site.
import {adminPage} from "./admin.js";
import {blockList} from "./blocks.js";

adminPage(async (_, mayChange) => (await blockList("admin"))(mayChange));
