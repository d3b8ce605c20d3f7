"""Makes the embeddings of the benchmark cases `vector`, `vectorfilter` and `vectorhnsw`.

    embed.py FILE

The texts are definitions from WordNet 3.0 (Copyright 2006 by Princeton University, under the WordNet licence), which
Debian's package wordnet-base installs. The model is all-MiniLM-L6-v2 (Sentence Transformers, Apache 2.0), in Xenova's
conversion to ONNX with 8-bit weights. It runs on one thread.

FILE gets 101,000 vectors of length 1 in random order, each of 384 little-endian 32-bit floats.
"""

import random
import sys
from collections import defaultdict
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

# The type checker runs without these packages, so it must not look for them.
huggingface_hub = import_module("huggingface_hub")
numpy = import_module("numpy")
onnxruntime = import_module("onnxruntime")
tokenizers = import_module("tokenizers")

MODEL = "Xenova/all-MiniLM-L6-v2"
WORDNET = Path("/usr/share/wordnet")
COUNT = 101_000
DIMENSIONS = 384
TOKENS_PER_BATCH = 512


def definitions() -> list[str]:
    """Returns the shortest distinct definitions, in a random order that is the same in every run."""
    found = set()
    for part in "noun", "verb", "adj", "adv":
        for line in (WORDNET / f"data.{part}").read_text().splitlines():
            # A gloss follows the bar. It consists of a definition and of examples in quotes.
            gloss = line.partition(" | ")[2]
            found.add(gloss.partition('"')[0].strip(" ;:"))
    texts = sorted(found - {""}, key=lambda text: (len(text), text))[:COUNT]
    random.Random(1).shuffle(texts)
    return texts


def batches(tokens: list[list[int]]) -> Iterator[list[int]]:
    """Yields the numbers of texts that have equally many tokens, so that no batch needs padding."""
    by_length = defaultdict(list)
    for number, ids in enumerate(tokens):
        by_length[len(ids)].append(number)
    for length, numbers in sorted(by_length.items()):
        size = TOKENS_PER_BATCH // length
        for first in range(0, len(numbers), size):
            yield numbers[first : first + size]


def main(output: Path) -> None:
    tokenizer = tokenizers.Tokenizer.from_file(huggingface_hub.hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.no_padding()
    tokens = [tokenizer.encode(text).ids for text in definitions()]
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    model = huggingface_hub.hf_hub_download(MODEL, "onnx/model_quantized.onnx")
    session = onnxruntime.InferenceSession(model, options, providers=["CPUExecutionProvider"])
    vectors = numpy.zeros((COUNT, DIMENSIONS), dtype="<f4")
    done = 0
    for numbers in batches(tokens):
        ids = numpy.array([tokens[number] for number in numbers], dtype=numpy.int64)
        inputs = {"input_ids": ids, "attention_mask": numpy.ones_like(ids), "token_type_ids": numpy.zeros_like(ids)}
        means = session.run(["last_hidden_state"], inputs)[0].mean(axis=1)
        vectors[numbers] = means / numpy.linalg.norm(means, axis=1, keepdims=True)
        done += len(numbers)
        if done % 10_000 < len(numbers):
            print(f"embedded {done} of {COUNT} texts", file=sys.stderr)
    if done != COUNT:
        sys.exit(f"WordNet has only {done} definitions")
    output.parent.mkdir(parents=True, exist_ok=True)
    vectors.tofile(output)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]))
