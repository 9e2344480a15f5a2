// ESLint's recommended rules, for scripts that run in a browser. scripts/lint says where the packages are.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [js.configs.recommended, { languageOptions: { sourceType: "script", globals: globals.browser } }];
