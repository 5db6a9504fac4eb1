// Keeps the forms that add a grantee from lowering a role, which the API's PUT would do.
import {api, fieldError} from "./core.js";
import {alreadyThere} from "../text/grants";

/** Unlike nullIfNotFound(), it does not take a canceled sign-in for an absence. @param {string} path */
export const lookUp = path => api(path).then(({data}) => data, error => (error.status === 404 ? null : Promise.reject(error)));

/**
 * Throws an error for the field, unless the grantee is new or the wanted role is higher than the current one.
 * @param {string} field @param {string} name of the grantee @param {[string, string][]} roles lowest first, with their texts
 * @param {string | null | undefined} current @param {string} wanted
 */
export function refuseExisting(field, name, roles, current, wanted) {
	const [now, next] = [current, wanted].map(role => roles.findIndex(([value]) => value === role));
	if (now >= next) throw fieldError(field, alreadyThere(name, roles[now][1]));
}
