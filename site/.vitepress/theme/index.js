/** VitePress's own theme, with the system's fonts and the console's colours. */
import theme from "vitepress/theme-without-fonts";
import "./style.css";
import { useLinkedTabs } from "./tabs.js";

export default { extends: theme, setup: useLinkedTabs };
