// /admin/delegations: the registry's webhooks, password links, and tokens that site admins issued for other users.
import {admin, adminPage} from "./admin";
import {drawDelegations, loadDelegations} from "./delegation";

adminPage(async (_, mayChange) => drawDelegations("admin", await loadDelegations("admin", admin), mayChange, admin));
