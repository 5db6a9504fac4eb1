// /admin/blocks: the digests that are blocked for the whole site.
import {adminPage} from "./admin";
import {blockList} from "./blocks";

adminPage(async (_, mayChange) => (await blockList("admin"))(mayChange));
