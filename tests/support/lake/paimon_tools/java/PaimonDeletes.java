import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import org.apache.paimon.data.InternalRow;
import org.apache.paimon.deletionvectors.Bitmap64DeletionVector;
import org.apache.paimon.deletionvectors.BitmapDeletionVector;
import org.apache.paimon.deletionvectors.DeletionVector;
import org.apache.paimon.deletionvectors.append.BaseAppendDeleteFileMaintainer;
import org.apache.paimon.index.IndexFileMeta;
import org.apache.paimon.io.CompactIncrement;
import org.apache.paimon.io.DataIncrement;
import org.apache.paimon.manifest.FileKind;
import org.apache.paimon.manifest.IndexManifestEntry;
import org.apache.paimon.predicate.Predicate;
import org.apache.paimon.reader.FileRecordIterator;
import org.apache.paimon.reader.RecordReader;
import org.apache.paimon.table.BucketMode;
import org.apache.paimon.table.FileStoreTable;
import org.apache.paimon.table.sink.CommitMessage;
import org.apache.paimon.table.sink.CommitMessageImpl;
import org.apache.paimon.table.source.DataSplit;

/** Deletes rows of an append table with deletion vectors. Each bucket must be small enough for one split. */
final class PaimonDeletes {
  static List<CommitMessage> prepare(FileStoreTable table, Predicate condition) throws Exception {
    List<CommitMessage> messages = new ArrayList<>();
    var handler = table.store().newIndexFileHandler();
    var snapshot = table.snapshotManager().latestSnapshot();
    for (DataSplit split : table.newSnapshotReader().read().dataSplits()) {
      BaseAppendDeleteFileMaintainer vectors = table.bucketMode() == BucketMode.BUCKET_UNAWARE
          ? BaseAppendDeleteFileMaintainer.forUnawareAppend(handler, snapshot, split.partition())
          : BaseAppendDeleteFileMaintainer.forBucketedAppend(handler, snapshot, split.partition(), split.bucket());
      mark(table, split, condition, vectors);
      List<IndexFileMeta> added = new ArrayList<>();
      List<IndexFileMeta> removed = new ArrayList<>();
      for (IndexManifestEntry entry : vectors.persist()) (entry.kind() == FileKind.ADD ? added : removed).add(entry.indexFile());
      messages.add(new CommitMessageImpl(split.partition(), split.bucket(), split.totalBuckets(),
          new DataIncrement(List.of(), List.of(), List.of(), added, removed), CompactIncrement.emptyIncrement()));
    }
    return messages;
  }

  private static void mark(FileStoreTable table, DataSplit split, Predicate condition, BaseAppendDeleteFileMaintainer vectors)
      throws Exception {
    var byFile = new HashMap<String, DeletionVector>();
    boolean wide = table.coreOptions().deletionVectorBitmap64();
    try (RecordReader<InternalRow> reader = table.newRead().createReader(split)) {
      for (var batch = reader.readBatch(); batch != null; batch = reader.readBatch()) {
        var rows = (FileRecordIterator<InternalRow>) batch;
        for (InternalRow row = rows.next(); row != null; row = rows.next()) {
          if (!condition.test(row)) continue;
          byFile.computeIfAbsent(rows.filePath().getName(), name -> wide ? new Bitmap64DeletionVector() : new BitmapDeletionVector())
              .delete(rows.returnedPosition());
        }
        rows.releaseBatch();
      }
    }
    byFile.forEach(vectors::notifyNewDeletionVector);
  }
}
