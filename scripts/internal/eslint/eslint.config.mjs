// What ESLint holds against JavaScript (scripts/check javascript): defects rather than taste.
import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  {
    languageOptions: {globals: globals.browser},
    rules: {eqeqeq: ["error", "smart"], "no-eval": "error", "no-implied-eval": "error", "no-var": "error"},
  },
  {files: ["scripts/**", "tests/**"], languageOptions: {globals: globals.node}},
];
