// Saves only the fields that the user has edited, so that another user's changes to the other fields are kept.

/** @param {Record<string, HTMLInputElement>} inputs by the name of the API field @returns {Record<string, string | null>} */
export function allValues(inputs) {
	return Object.fromEntries(Object.entries(inputs).map(([key, input]) => [key, input.value.trim()]));
}

/** @param {Record<string, HTMLInputElement>} inputs by the name of the API field */
export function editedValues(inputs) {
	return allValues(Object.fromEntries(Object.entries(inputs).filter(([, input]) => input.value !== input.defaultValue)));
}
