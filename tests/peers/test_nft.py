"""nft against OpenZeppelin's ERC-721 on Anvil, and against OpenSea's schema."""

import json
import re

from anvil import Anvil, packages
from harness import PeerTest, npm, run, until, validate

LARGEST_ID = 2**256 - 1
CONTRACT = """
// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.0;
import "@openzeppelin/contracts/token/ERC721/extensions/ERC721URIStorage.sol";

contract Shapes is ERC721URIStorage {
    constructor() ERC721("Shapes", "SHP") {
        add(1, "data:application/json;base64,eyJuYW1lIjoiQ2lyY2xlIn0=");
        add(2, "");
        add(type(uint256).max, "ipfs://QmShapes/square.json");
    }

    function add(uint256 id, string memory uri) private {
        _mint(msg.sender, id);
        _setTokenURI(id, uri);
    }
}
"""


class OnChain(PeerTest):
    @classmethod
    def setUpClass(cls):
        (cls.folder / "Shapes.sol").write_text(CONTRACT)
        options = ["--bin", "--base-path", ".", "--include-path", packages(), "--output-dir", "out"]
        run([packages() / ".bin/solcjs", *options, "Shapes.sol"], cwd=cls.folder)
        code = (cls.folder / "out/Shapes_sol_Shapes.bin").read_text()
        chain = Anvil(cls)
        cls.owner = chain.accounts[0]
        sent = chain.rpc("eth_sendTransaction", {"from": cls.owner, "data": "0x" + code})
        cls.contract = until(lambda: chain.rpc("eth_getTransactionReceipt", sent), "the contract")["contractAddress"]
        gateway, cls.requests = cls.serve(
            lambda _: {"name": "Square", "attributes": [{"trait_type": "sides", "value": 4}]}
        )
        cls.node = cls.start_node(settings={"ethereum.rpc_url": chain.url, "nft.ipfs_gateway": gateway})

    def read(self, token_id):
        return self.node.call("nft/Asset", contract_address=self.contract, token_id=str(token_id))

    def test_a_token_with_metadata_in_the_contract(self):
        asset = self.read(1)["asset"]
        self.assertEqual((asset["name"], asset["owner"]["address"]), ("Circle", self.owner))
        self.assertEqual((asset["contract"]["name"], asset["contract"]["symbol"]), ("Shapes", "SHP"))

    def test_the_largest_id_with_metadata_in_ipfs(self):
        asset = self.read(LARGEST_ID)["asset"]
        self.assertEqual(
            (asset["token_id"], asset["name"], asset["traits"][0]["value"]), (str(LARGEST_ID), "Square", 4)
        )
        self.assertEqual([request.path for request in self.requests], ["/ipfs/QmShapes/square.json"])

    def test_a_token_without_metadata_has_its_owner(self):
        found = self.read(2)
        self.assertEqual(found["asset"]["owner"]["address"], self.owner)
        self.assertIn("no metadata", found["metadata_error"])

    def test_an_unknown_token_or_contract_is_not_found(self):
        for address in self.contract, self.owner:
            self.assertEqual(self.node.error("nft/Asset", contract_address=address, token_id="3")["code"], 404)


class OpenSea(PeerTest):
    """A server checks each request against the schema, and answers with a value that is made from the schema."""

    @classmethod
    def setUpClass(cls):
        package = npm("opensea", "@opensea/api-types@0.12.0") / "@opensea/api-types"
        cls.api = json.loads((package / "opensea-api.json").read_text())
        url, cls.requests = cls.serve(cls.answer)
        cls.node = cls.start_node(settings={"nft.api": f"{url}/api/v2", "nft.key": "test-key"})

    @classmethod
    def sample(cls, schema, complete):
        if "$ref" in schema:
            return cls.sample(cls.api["components"]["schemas"][schema["$ref"].split("/")[-1]], complete)
        if "oneOf" in schema:
            return cls.sample(next(one for one in schema["oneOf"] if "Sale" in one["$ref"]), True)
        if "allOf" in schema:
            return cls.sample(schema["allOf"][-1], complete)
        if "properties" in schema:
            names = [
                name
                for name in schema["properties"]
                if complete and name != "next" or name in schema.get("required", [])
            ]
            return {name: cls.sample(schema["properties"][name], complete) for name in names}
        if schema.get("type") == "array":
            return [cls.sample(schema["items"], complete)]
        return {"integer": 7, "number": 2.5, "boolean": False}.get(schema.get("type"), "text")

    @classmethod
    def answer(cls, request):
        paths = [path for path in cls.api["paths"] if re.fullmatch(re.sub(r"{\w+}", "[^/]+", path), request.path)]
        operation = cls.api["paths"][paths[0]]["get"]
        parameters = {one["name"]: one["schema"] for one in operation["parameters"] if one["in"] == "query"}
        for name, value in request.query.items():
            typed = {"integer": int, "array": lambda text: [text]}.get(parameters[name].get("type"), str)(value)
            validate(typed, parameters[name], cls.api)
        assert request.headers["x-api-key"] == "test-key"
        content = next(iter(operation["responses"]["200"]["content"].values()))
        if "examples" in content and "schema" not in content:
            return next(iter(content["examples"].values()))["value"]
        return cls.sample(content["schema"], cls.complete)

    def test_every_request_and_reply_fits_the_schema(self):
        for number, complete in enumerate([True, False]):
            type(self).complete = complete
            slug, address = f"slug-{number}", f"0x{number:040}"
            self.assertEqual(len(self.node.call("nft/Assets", collection=slug, cursor="a")["assets"]), 1)
            self.assertEqual(len(self.node.call("nft/Assets", owner=address, collection=slug)["assets"]), 1)
            self.assertEqual(len(self.node.call("nft/Collections")["collections"]), 1)
            self.assertEqual(len(self.node.call("nft/Collections", owner=address)["collections"]), 1)
            collection = self.node.call("nft/Collection", slug=slug)["collection"]
            self.assertEqual((collection["seller_fees"], collection["stats"]["total_sales"]), ("250", 7))
            self.assertIn("background", collection["traits"])
            asset = self.node.call("nft/Asset", contract_address=address, token_id="1")["asset"]
            self.assertEqual((asset["owner"]["address"], asset["last_sale"]["quantity"]), ("text", "7"))
