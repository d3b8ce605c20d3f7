"""Converts the two small test models from the Hugging Face layout to the GGUF file that llama.cpp loads.

llama.cpp's own converter needs PyTorch. This one needs only the packages `gguf` and `numpy`.
"""

import json

import gguf
import numpy

# The keys of config.json that both architectures have, with the writer's method for each.
SIZES = {
    "num_hidden_layers": "add_block_count",
    "max_position_embeddings": "add_context_length",
    "hidden_size": "add_embedding_length",
    "intermediate_size": "add_feed_forward_length",
    "num_attention_heads": "add_head_count",
}


def read_tensors(path):
    """Yields the name and the float32 array of each floating-point tensor in a safetensors file."""
    with open(path, "rb") as file:
        index = json.loads(file.read(int.from_bytes(file.read(8), "little")))
        data = numpy.memmap(path, mode="r", offset=file.tell())
    for name, entry in index.items():
        if entry.get("dtype") not in ("BF16", "F32"):
            continue
        stored = numpy.array(data[slice(*entry["data_offsets"])])
        if entry["dtype"] == "BF16":
            # A bfloat16 is the upper half of a float32.
            halves = numpy.zeros((stored.size // 2, 2), "<u2")
            halves[:, 1] = stored.view("<u2")
            stored = halves
        yield name, stored.view("<f4").reshape(entry["shape"])


def interleave_rotary_rows(weights, heads):
    """Transformers pairs row i of a head with row i + size/2, and llama.cpp pairs neighbouring rows."""
    size = len(weights) // heads
    order = [head * size + row // 2 + row % 2 * size // 2 for head in range(heads) for row in range(size)]
    return weights[order]


def describe_llama(writer, folder, config, tokenizer, tokens):
    writer.add_head_count_kv(config["num_key_value_heads"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    writer.add_rope_freq_base(config["rope_theta"])
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list(tokens)
    gguf.SpecialVocab(folder, load_merges=True).add_to_gguf(writer)


def describe_bert(writer, folder, config, tokenizer, tokens):
    writer.add_layer_norm_eps(config["layer_norm_eps"])
    writer.add_causal_attention(False)
    writer.add_pooling_type(gguf.PoolingType.MEAN)
    writer.add_token_type_count(config["type_vocab_size"])
    writer.add_tokenizer_model("bert")
    # WordPiece marks the continuation of a word, and llama.cpp marks its start.
    added = {token["content"] for token in tokenizer["added_tokens"]}
    marked = [token if token in added else f"▁{token}".removeprefix("▁##") for token in tokens]
    writer.add_token_list(marked)


def convert(folder, target):
    config, tokenizer = (json.loads((folder / f"{name}.json").read_text()) for name in ("config", "tokenizer"))
    kind = config["model_type"]
    architecture, describe = {
        "llama": (gguf.MODEL_ARCH.LLAMA, describe_llama),
        "bert": (gguf.MODEL_ARCH.BERT, describe_bert),
    }[kind]
    writer = gguf.GGUFWriter(target, kind)
    for key, method in SIZES.items():
        getattr(writer, method)(config[key])

    by_id = {number: token for token, number in tokenizer["model"]["vocab"].items()}
    types = [gguf.TokenType.NORMAL] * len(by_id)
    for token in tokenizer["added_tokens"]:
        types[token["id"]] = gguf.TokenType.CONTROL
    writer.add_token_types(types)
    describe(writer, folder, config, tokenizer, [by_id[number] for number in range(len(by_id))])

    names = gguf.TensorNameMap(architecture, config["num_hidden_layers"])
    rotary = {"q_proj": "num_attention_heads", "k_proj": "num_key_value_heads"}
    for name, weights in read_tensors(folder / "model.safetensors"):
        if name.startswith("pooler."):
            continue
        if heads := rotary.get(name.split(".")[-2]):
            weights = interleave_rotary_rows(weights, config[heads])
        writer.add_tensor(names.get_name(name, try_suffixes=(".weight", ".bias")), weights)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
