// The texts of the API's message codes. core.js loads this module only when it has a message to translate.
export {messages, values} from "../text/errors";
