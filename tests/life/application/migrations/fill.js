/* global __TIMES__ */

export const table = "__TABLE__";
export const fills = ["__NEW__"];
export const convert = ({ __OLD__: value }) => ({ __NEW__: __TIMES__ ? value * __TIMES__ : value });
