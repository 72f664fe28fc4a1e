/** VitePress's own theme, with the system's fonts and the console's colours. */
import "./style.css";

export { default } from "vitepress/theme-without-fonts";
