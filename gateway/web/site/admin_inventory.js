// /admin/inventory: searches all images of the registry for a component or a vulnerability.
import {admin, adminPage} from "./admin.js";
import {inventory} from "./matches.js";

adminPage(async () => inventory("admin/inventory", admin));
