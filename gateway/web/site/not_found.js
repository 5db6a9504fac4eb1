// The page for a URL that matches no route.
import {notFoundPage, page, t} from "./core.js";

page(t.nothingHere, notFoundPage);
