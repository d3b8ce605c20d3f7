import bcrypt from "bcryptjs";
import { buildSchema, graphql } from "graphql";
import { sealData, unsealData } from "iron-session";
import { marked } from "marked";
import { nanoid } from "nanoid";
import Papa from "papaparse";
import { PDFDocument } from "pdf-lib";
import { v5, v7, version } from "uuid";
import YAML from "yaml";

export async function observe() {
  const password = "a password of at least 32 characters";
  const pdf = await PDFDocument.create();
  pdf.addPage().drawText("Invoice");
  const schema = buildSchema("type Query { tea: String }");
  return {
    bcrypt: await bcrypt.hash("hush", "$2b$04$abcdefghijklmnopqrstuu"),
    graphql: await graphql({ schema, source: "{ tea }", rootValue: { tea: "Assam" } }),
    session: await unsealData(await sealData({ user: "ann" }, { password }), { password }),
    marked: marked.parse("# Tea\n\n*and* [cake](/a)"),
    ids: [nanoid().length, v5("example.com", v5.DNS), version(v7())],
    csv: Papa.parse('a,b\n1,"x,y"', { header: true }).data,
    pdf: (await PDFDocument.load(await pdf.save())).getPageCount(),
    yaml: YAML.parse("a: [1, é]\nb: !!binary dGVh").a,
  };
}
